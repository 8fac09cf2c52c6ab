package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// Locks lists the locks of the cluster.
func (c *Client) Locks(ctx context.Context) (api.Locks, error) {
	return ask[api.Locks](ctx, c, call{method: http.MethodGet, path: "/v1/locks"})
}

// LocksHere returns the locks as the agent of this device knows them. It also works while the
// device is disconnected.
func (c *Client) LocksHere(ctx context.Context) (api.Locks, error) {
	return ask[api.Locks](ctx, c, call{method: http.MethodGet, path: "/v1/locks", query: url.Values{"consistency": {"stale"}}})
}

// AcquireOptions has the options of AcquireLock.
type AcquireOptions struct {
	TTL  time.Duration // 0: the agent's default
	Wait time.Duration // how long to wait for a lock of another program; at most half of the TTL
	// Lease asks for a short lease. If the answer has one, the caller owns the lock for only 80 % of it after a renewal.
	Lease time.Duration
	// Address is the floating address that moves with the lock. The status displays it.
	Address string
	// Priority is "low" (other devices usually get a free lock first), "last" (they always do), "failed"
	// (even those with "last" do), "high", "claim" (the owner has to hand over the lock) or "".
	Priority string
	// Every, if not 0, refuses the lock for this time after the last StartOnce of the same name.
	// The error has the code api.CodeRanLately.
	Every time.Duration
	// DataID is the ID of this device's copy, for a lock with replicated folders.
	DataID string
}

// AcquireLock acquires a lock for a program on this device. If another program has the lock, the
// error has the code api.CodeLockHeld. The caller must call RenewLock before it acts as the owner.
func (c *Client) AcquireLock(ctx context.Context, name string, opts AcquireOptions) (api.Lock, error) {
	query := url.Values{"wait": {opts.Wait.String()}}
	if opts.TTL != 0 {
		query.Set("ttl", opts.TTL.String())
	}
	if opts.Lease != 0 {
		query.Set("lease", opts.Lease.String())
	}
	if opts.Address != "" {
		query.Set("address", opts.Address)
	}
	if opts.Priority != "" {
		query.Set("priority", opts.Priority)
	}
	if opts.DataID != "" {
		query.Set("data", opts.DataID)
	}
	if opts.Every != 0 {
		query.Set("every", opts.Every.String())
	}
	return c.lock(ctx, name, "acquire", query)
}

// RenewLock checks that the token still holds the lock. After a success, the caller owns the lock
// for 80 % of the TTL, counted from the time just before the call. An error with the code
// api.CodeLockLost is final. After any other error the state of the lock is unknown.
// A renewal waits for 10 s at most, because a later answer would leave less of the TTL than a new call.
func (c *Client) RenewLock(ctx context.Context, name string, token uint64) (api.Lock, error) {
	return c.WithTimeout(0).lock(ctx, name, "renew", url.Values{"token": {strconv.FormatUint(token, 10)}})
}

// RenewLockLate is RenewLock for a caller that may get the answer after 80 % of the TTL since its last renewal,
// and has frozen its program by then.
func (c *Client) RenewLockLate(ctx context.Context, name string, token uint64) (api.Lock, error) {
	return c.WithTimeout(0).lock(ctx, name, "renew", url.Values{"token": {strconv.FormatUint(token, 10)}, "late": {"true"}})
}

// ReleaseLock frees the lock. The caller's program must have ended before.
func (c *Client) ReleaseLock(ctx context.Context, name string, token uint64) error {
	_, err := c.lock(ctx, name, "release", url.Values{"token": {strconv.FormatUint(token, 10)}})
	return err
}

// MoveLock asks the owner of a lock to hand it to the device with the ID to. If no program waits
// for the lock on that device, the error has the code api.CodeNoWaiter. If that device has the lock
// itself, the lock is reserved for it for 5 s, for a restart of its program.
func (c *Client) MoveLock(ctx context.Context, name, to string) (api.Lock, error) {
	return c.lock(ctx, name, "move", url.Values{"to": {to}})
}

// StartOnce returns nil if the job may start now. Every device then refuses the next start for the
// given time. A refusal has the code api.CodeRanLately, and a Cause. StartOnce repeats the call like Retry:
// otherwise a lost answer would mean that the job runs on no device.
func (c *Client) StartOnce(ctx context.Context, name string, every time.Duration) error {
	return c.Retry(ctx, Key{}, func(ctx context.Context, keyed *Client) error {
		_, err := keyed.lock(ctx, name, "once", url.Values{"every": {every.String()}})
		return err
	})
}

func (c *Client) lock(ctx context.Context, name, action string, query url.Values) (api.Lock, error) {
	return ask[api.Lock](ctx, c, call{
		method: http.MethodPost, path: lockPath(name, action), query: query, reads: action == "renew", keyed: action == "once",
	})
}
