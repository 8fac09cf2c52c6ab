package agents

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"
)

// callTimeout is the time after which a client of Offer gives up.
const callTimeout = 10 * time.Second

// Call is the result of one call.
type Call struct {
	Err  error
	Took time.Duration
	End  time.Time
}

// Offer makes n calls at an even rate. A call does not wait for the end of earlier calls. Offer
// returns after all calls have ended.
func Offer(t testing.TB, perSecond, n int, do func(ctx context.Context, i int) error) []Call {
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	return offer(t, n, func() { <-tick.C }, do)
}

// OfferAtRandom is Offer with calls at random times (a Poisson process). Equal seeds give equal times.
func OfferAtRandom(t testing.TB, seed uint64, perSecond, n int, do func(ctx context.Context, i int) error) []Call {
	random := rand.New(rand.NewPCG(seed, 0))
	next := time.Now()
	return offer(t, n, func() {
		next = next.Add(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(perSecond)))
		<-time.After(time.Until(next))
	}, do)
}

// offer starts each of n calls when wait returns.
func offer(t testing.TB, n int, wait func(), do func(ctx context.Context, i int) error) []Call {
	calls := make([]Call, n)
	var running sync.WaitGroup
	for i := range calls {
		wait()
		running.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
			defer cancel()
			began := time.Now()
			err := do(ctx, i)
			calls[i] = Call{Err: err, Took: time.Since(began), End: time.Now()}
		})
	}
	running.Wait()
	return calls
}

// Median returns the median duration of the successful calls, and the number of failed calls.
func Median(calls []Call) (median time.Duration, failed int) {
	var took []time.Duration
	for _, c := range calls {
		if c.Err == nil {
			took = append(took, c.Took)
		}
	}
	if slices.Sort(took); len(took) > 0 {
		median = took[len(took)/2]
	}
	return median, len(calls) - len(took)
}

// Repeat runs a number of clients for a time. Each client makes one call after the other. Repeat
// returns the durations of all calls in ascending order. A client ends after an error, which also
// fails the test.
func Repeat(t testing.TB, clients int, lasts time.Duration, do func(client int) error) []time.Duration {
	t.Helper()
	took := make([][]time.Duration, clients)
	end := time.Now().Add(lasts)
	var running sync.WaitGroup
	for client := range clients {
		running.Go(func() {
			for began := time.Now(); began.Before(end); began = time.Now() {
				if err := do(client); err != nil {
					t.Error(err)
					return
				}
				took[client] = append(took[client], time.Since(began))
			}
		})
	}
	running.Wait()
	return slices.Sorted(slices.Values(slices.Concat(took...)))
}
