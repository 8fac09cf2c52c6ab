package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Limits of Retry.
const (
	retryFirst = 100 * time.Millisecond // the pause before the second try; each later pause is twice as long
	retryMost  = 5 * time.Second        // the longest pause, unless the agent asks for a longer one
	retryTries = 200                    // the largest number of tries, unless the context has a deadline
)

// Key is an idempotency key. Of all changes with the same key, one takes effect, and all get its
// answer. Use one key for one change, and for all retries of that change on any device. A program
// that must retry after its own restart stores both fields before the first try.
type Key struct {
	Text string // 1 to 64 bytes, chosen by the caller
	// Since is an index that the caller had seen before its first use of the key; 0: unknown. The
	// cluster keeps 65,536 keys, and forgets those with Since first. With Since, a forgotten key is refused
	// (api.CodeKeyForgotten). Without Since, a forgotten key counts as a new key.
	Since uint64
}

// NewKey returns a key with random text. Since is the applied index of the agent.
func (c *Client) NewKey(ctx context.Context) (Key, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return Key{}, fmt.Errorf("making an idempotency key: %w", err)
	}
	key := Key{Text: rand.Text(), Since: status.Node.Applied}
	if key.Since == 0 {
		// The agent has just started. The list is empty, because no key has a NUL, but it returns
		// the applied index.
		list, err := c.List(ctx, "\x00", ListOptions{})
		if err != nil {
			return Key{}, fmt.Errorf("making an idempotency key: %w", err)
		}
		key.Since = list.Applied
	}
	return key, nil
}

// WithKey returns a client that sends this key with Put, Delete, Propose and Txn. It shares the
// connections of c.
func (c *Client) WithKey(key Key) *Client {
	keyed := *c
	keyed.key = key
	return &keyed
}

// Retry repeats one change with a key (WithKey) until its outcome is known or ctx ends. It retries after an
// unknown outcome, after a lost answer, without a leader, and on an overloaded agent. The pauses
// between the tries grow. change makes one call with the given client, the same call each time.
//
// If a try may have taken effect and no later try could confirm the outcome, the error is
// ErrInterrupted or has the code "outcome_unknown". The caller can then call Retry again with the
// same key. An empty key is replaced by a new one. If the agent is unreachable at the first try,
// Retry returns at once. Only then is the error ErrUnreachable.
func (c *Client) Retry(ctx context.Context, key Key, change func(ctx context.Context, keyed *Client) error) error {
	began := cmp.Or(c.firstTry, time.Now())
	isNewKey := key == Key{}
	if isNewKey {
		var err error
		if key, err = c.NewKey(ctx); err != nil {
			return err
		}
	}
	keyed := c.WithKey(key).WithTimeout(min(c.timeout, agentTimeout)) // a new try also makes up for a proposal that was lost
	keyed.firstTry = began
	_, hasDeadline := ctx.Deadline()
	var unknown error // the error of the last try that may have taken effect
	var sent error    // the error of the last try that was sent
	pause := retryFirst
	for try := 1; ; try++ {
		err := change(ctx, keyed)
		if err == nil || settled(err) {
			return err
		}
		if isUnknown(err) {
			unknown = err
		}
		wait, again := retryAfter(err)
		if errors.Is(err, ErrUnreachable) {
			again = try > 1
		} else {
			sent = err
		}
		if !again || (try == retryTries && !hasDeadline) || !sleep(ctx, max(wait, pause/2)+mathrand.N(pause/2)) {
			if lost := c.lockLost(ctx); lost != nil && isNewKey && unknown == nil {
				return lost
			}
			if earlier := cmp.Or(unknown, sent); earlier != nil && earlier != err {
				return fmt.Errorf("%w; a later try: %v", earlier, err)
			}
			return err
		}
		pause = min(2*pause, retryMost)
	}
}

// Modify sets a key to the result of change. The argument of change is the present value, or nil if
// the key is absent. If another program changes the key at the same time, Modify starts again with
// the newer value.
func (c *Client) Modify(ctx context.Context, key string, change func(old []byte) ([]byte, error)) error {
	for {
		got, err := c.Get(ctx, key, GetOptions{})
		if err != nil && Code(err) != api.CodeNotFound {
			return err
		}
		value, err := change(got.Value)
		if err != nil {
			return err
		}
		err = c.Retry(ctx, Key{}, func(ctx context.Context, keyed *Client) error {
			_, err := keyed.Put(ctx, key, value, PutOptions{IfIndex: &got.Index})
			return err
		})
		if Code(err) != api.CodeCompareFailed {
			return err
		}
	}
}

// IsTransient reports whether the same call may succeed later.
func IsTransient(err error) bool { _, again := retryAfter(err); return again }

// settled reports whether an error is the final outcome of the change.
func settled(err error) bool {
	switch Code(err) {
	case api.CodeCompareFailed, api.CodeNotFound, api.CodeStateFull, api.CodeConflict, api.CodeKeyReused, api.CodeKeyForgotten, api.CodeRanLately,
		api.CodeQueueFull, api.CodeLockLost:
		return true
	}
	return false
}

func isUnknown(err error) bool {
	return errors.Is(err, ErrInterrupted) || Code(err) == api.CodeOutcomeUnknown
}

// retryAfter reports whether the caller should retry, and the shortest pause that the agent asks
// for.
func retryAfter(err error) (time.Duration, bool) {
	switch Code(err) {
	case api.CodeOutcomeUnknown, api.CodeNoLeader, api.CodeStopping, api.CodeTooMany, api.CodeTooManyKeys:
		var e *Error
		errors.As(err, &e)
		return time.Duration(e.RetryAfterMS) * time.Millisecond, true
	}
	return 0, errors.Is(err, ErrInterrupted)
}

// sleep waits for d. It returns false if ctx ends first, or if the deadline of ctx is earlier than
// the end of the pause.
func sleep(ctx context.Context, d time.Duration) bool {
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < d {
		return false
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
