package programs

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/integration/harness"
)

// pythonSeller reads the stock, and books a sale when SIGUSR1 comes.
const pythonSeller = `
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
try:
    with er.lock("python", ttl=4):
        n = int(er["python"])
        print("has read")
        signal.sigwait([signal.SIGUSR1])
        er["python"] = n - 1
    print("outcome: sold")
except edgeraft.Error as error:
    print("outcome:", error.code)
`

// TestWriteInALockBlockAcrossACut cuts off a seller between its read and its write. Another device sells three items
// meanwhile. The first seller retries until the network returns, and must not overwrite that sale.
func TestWriteInALockBlockAcrossACut(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute*harness.Slowness)
	defer cancel()
	c := harness.ReleasedCluster(t, "")
	other := c.AwaitLeader(c.Agents)
	seller := c.Others(other)[0]
	stocks := []string{"python", "go"} // each is the name of a key and of its lock
	for _, stock := range stocks {
		other.AwaitCLI("put", stock, "10")
	}
	python := startPython(seller, pythonSeller)
	awaitOutput(t, python, "has read")

	brief := client.AcquireOptions{TTL: 4 * time.Second} // the shortest TTL is four election timeouts
	err := held.Lock(ctx, seller.Client, "go", brief, func(work context.Context, _ uint64) error {
		key, err := seller.Client.NewKey(ctx)
		if err != nil {
			return err
		}
		c.Net.Isolate(seller.Number)
		if err := syscall.Kill(python.PID(), syscall.SIGUSR1); err != nil {
			return err
		}
		sold := make(chan error, 1)
		go func() {
			// This write outlasts the cancellation, as that of the Python program does.
			sold <- seller.Client.Retry(context.WithoutCancel(work), key, func(ctx context.Context, keyed *client.Client) error {
				_, err := keyed.Put(ctx, "go", []byte("9"), client.PutOptions{})
				return err
			})
		}()
		for _, stock := range stocks {
			err := held.Lock(ctx, other.Client, stock, client.AcquireOptions{}, func(work context.Context, _ uint64) error {
				return other.Client.Modify(work, stock, func([]byte) ([]byte, error) { return []byte("7"), nil })
			})
			if err != nil {
				return fmt.Errorf("the other sale: %v", err)
			}
		}
		c.Net.Heal()
		select {
		case err := <-sold:
			return err
		case <-ctx.Done():
			return errors.New("the write has not ended")
		}
	})
	if client.Code(err) != api.CodeLockLost {
		t.Errorf("the sale in Go ended with %v", err)
	}
	awaitOutput(t, python, "outcome:")
	if err := harness.Lacking(python.Log(), "outcome: lock_lost"); err != nil {
		t.Error(err)
	}
	for _, stock := range stocks {
		answersWith(other, "get "+stock, "7")
	}
}
