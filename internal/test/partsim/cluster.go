package partsim

import (
	"errors"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/lease"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
	"github.com/edgeraft/edgeraft/internal/service"
)

const (
	ttl = 10 * time.Second
	// headStart is the time for which a free lock is left to the last holder, so that only a cause moves the service.
	headStart = 8 * time.Second
)

var errNoQuorum = errors.New("no quorum")

// cluster has the definition and the lock.
type cluster struct {
	reconcile.Cluster
	way       service.Spec // only the fields by which the service comes home
	meant     []string
	cut       bool
	holder    *device
	token     uint64
	freeAt    time.Duration
	successor *device
}

func (w *world) lock() api.Lock {
	l := api.Lock{Token: w.cluster.token, TTLMS: 10_000}
	if w.cluster.successor != nil {
		l.Successor = "another"
	}
	return l
}

func (w *world) holds(d *device) bool { return w.cluster.holder == d && w.now < w.cluster.freeAt }

func (w *world) acquire(d *device, priority string) lease.Acquired {
	c := &w.cluster
	from := c.freeAt + headStart
	switch {
	case c.cut:
		return lease.Acquired{Reply: lease.Reply{Err: errNoQuorum}}
	case priority == "claim" && w.holds(w.home) && d != w.home && c.successor == nil:
		c.successor = d
	case d == c.successor:
		from = c.freeAt
	case priority == "failed":
		from += headStart
	case d != w.home || c.successor != nil:
	case c.holder == d || c.holder == nil:
		from = 0
	}
	if w.now < from {
		return lease.Acquired{Reply: lease.Reply{Err: errors.New("the lock is held"), Code: api.CodeLockHeld}}
	}
	c.holder = d
	c.successor = nil
	c.token++
	c.freeAt = w.now + ttl
	return lease.Acquired{Lock: w.lock()}
}

func (w *world) renew(d *device, token uint64) lease.Renewed {
	c := &w.cluster
	switch {
	case c.cut:
		return lease.Renewed{Reply: lease.Reply{Err: errNoQuorum}}
	case c.holder != d || c.token != token:
		return lease.Renewed{Reply: lease.Reply{Err: errors.New("the lock is lost"), Code: api.CodeLockLost}}
	}
	c.freeAt = w.now + ttl
	return lease.Renewed{Lock: w.lock(), Freeze: w.Freeze}
}

func (w *world) release(token uint64) error {
	c := &w.cluster
	if c.cut {
		return errNoQuorum
	}
	if c.token == token {
		c.holder = nil
		c.freeAt = w.now
	}
	return nil
}

// elect gives the lock a whole TTL, as a new leader does.
func (w *world) elect() { w.cluster.freeAt = w.now + ttl }

func (w *world) reconnect() {
	if w.cluster.cut {
		w.cluster.cut = false
		w.elect()
		w.announce()
	}
}

func (w *world) announce() {
	for _, d := range w.devices {
		d.changed()
	}
}
