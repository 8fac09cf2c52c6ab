package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"sync"

	"github.com/edgeraft/edgeraft/internal/failover"
)

const (
	// maxQuotes limits the failures with a quote. At the limit, all earlier ones lose theirs.
	maxQuotes     = 32
	maxQuoteBytes = 400
)

// quotes keeps the failover.Quotes of this device. The zero value is ready.
type quotes struct {
	mu  sync.Mutex
	all failover.Quotes
}

func (q *quotes) note(failure, quote string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.all == nil || len(q.all) >= maxQuotes {
		q.all = failover.Quotes{}
	}
	delete(q.all, failure)
	if failure != "" && quote != "" {
		q.all[failure] = quote[:min(len(quote), maxQuoteBytes)]
	}
}

func (q *quotes) noteError(err error) {
	if e, ok := errors.AsType[failover.QuotedError](err); ok {
		q.note(e.Failure, e.Quote)
	}
}

// serve answers failover.TopicQuotes.
func (q *quotes) serve(context.Context, string, []byte) ([]byte, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return json.Marshal(q.all)
}
