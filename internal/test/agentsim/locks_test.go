package agentsim

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// locksJudge has each tenure of a lock.
type locksJudge struct {
	mu      sync.Mutex
	tenures []*tenure
}

// tenure is the time in which a program may take itself for the holder of a lock.
type tenure struct {
	device *device
	lock   string
	token  uint64
	until  time.Time
	// firstWrite and lastWrite are the indexes of its fenced writes; 0 without any.
	firstWrite, lastWrite uint64
}

// extend records a renewal, and returns another tenure that contradicts it, or nil.
func (j *locksJudge) extend(t *tenure, until time.Time) *tenure {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !until.After(time.Now()) {
		return nil // the answer came too late to count
	}
	if t.until.IsZero() {
		j.tenures = append(j.tenures, t)
	}
	t.until = until
	for _, other := range j.tenures {
		if other != t && other.lock == t.lock && (other.until.After(time.Now()) || other.token >= t.token) {
			return new(*other)
		}
	}
	return nil
}

// wrote records a fenced write, and returns another tenure whose writes are out of order with it, or nil.
func (j *locksJudge) wrote(t *tenure, index uint64) *tenure {
	j.mu.Lock()
	defer j.mu.Unlock()
	t.firstWrite = cmp.Or(t.firstWrite, index)
	t.lastWrite = index
	for _, other := range j.tenures {
		if other.lock != t.lock || other.firstWrite == 0 {
			continue
		}
		if (other.token < t.token && other.lastWrite > index) || (other.token > t.token && other.firstWrite < index) {
			return new(*other)
		}
	}
	return nil
}

// endTenures is for a program that gives up its lock, and for a device that boots. Before that, the others cannot tell
// a power cut from a partition. Each device has one program that takes locks.
func (j *locksJudge) endTenures(d *device) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, t := range j.tenures {
		if t.device == d && t.until.After(time.Now()) {
			t.until = time.Now()
		}
	}
}

// holdLock takes a lock for a while. It goes on writing when renewals fail, as a careless program would.
func (p *program) holdLock() {
	held, err := p.acquire(oneOf(p.dice, "heater", "pump"))
	if err != nil {
		return
	}
	t := &tenure{device: p.device, lock: held.Name, token: held.Token}
	ttl := time.Duration(held.TTLMS) * time.Millisecond
	for range 1 + p.dice.below(8) {
		asked := time.Now()
		err := p.renew(held)
		if err == nil {
			p.w.count("judged: renewals of locks")
			p.judgeTenure(t, p.w.locks.extend(t, asked.Add(ttl)), "holds")
		}
		p.writeFenced(t)
		if client.Code(err) == api.CodeLockLost || !p.pause(p.dice.upTo(ttl/4)) {
			break
		}
	}
	if p.life.Err() == nil {
		p.w.locks.endTenures(p.device)
		p.release(held)
	}
}

func (p *program) writeFenced(t *tenure) {
	var index uint64
	err := p.call(fmt.Sprintf("writes under %s with token %d", t.lock, t.token), func(ctx context.Context) (_ any, err error) {
		index, err = p.client.WithFence(client.Fence{Lock: t.lock, Token: t.token}).Put(ctx, "fenced/"+t.lock, nil, client.PutOptions{})
		return index, err
	})
	if err == nil {
		p.judgeTenure(t, p.w.locks.wrote(t, index), "writes under")
	}
}

func (p *program) judgeTenure(t, rival *tenure, does string) {
	if rival != nil {
		p.w.violate("%s %s %s with token %d, against token %d of %s", p.name, does, t.lock, t.token, rival.token, rival.device.name)
	}
}

func (p *program) acquire(name string) (held api.Lock, err error) {
	err = p.call("acquires "+name, func(ctx context.Context) (_ any, err error) {
		held, err = p.client.AcquireLock(ctx, name, client.AcquireOptions{TTL: p.w.shortestTTL(), Wait: oneOf(p.dice, 0, time.Second)})
		return held.Token, err
	})
	return held, err
}

func (p *program) renew(held api.Lock) error {
	return p.call(fmt.Sprintf("renews %s with token %d", held.Name, held.Token), func(ctx context.Context) (any, error) {
		renewed, err := p.client.RenewLock(ctx, held.Name, held.Token)
		return renewed.State, err
	})
}

func (p *program) release(held api.Lock) {
	_ = p.call("releases "+held.Name, func(ctx context.Context) (any, error) {
		return "done", p.client.ReleaseLock(ctx, held.Name, held.Token)
	})
}
