package agentsim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// operations is the name under which the answered calls are counted.
const operations = "operations"

// program is a client of one agent.
type program struct {
	*device
	id   int
	dice *dice
	// busy ends with the busy part of a round.
	busy context.Context
	// life ends with the power of the boot in which the present step began.
	life context.Context
	// inRound is false after the faults, when a worker that fails or dies would only cost time.
	inRound bool
}

// programs has one step of each program, and the longest pause between two steps. Each device runs them all.
var programs = []struct {
	step  func(*program)
	pause time.Duration
}{
	{(*program).changeKey, 200 * time.Millisecond},
	{(*program).readKey, 100 * time.Millisecond},
	{(*program).watchKeys, time.Second},
	{(*program).transfer, 400 * time.Millisecond},
	{(*program).upload, 2 * time.Second},
	{(*program).holdLock, time.Second},
	{(*program).proposeBatch, 2 * time.Second},
	{(*program).followCommands, time.Second},
	{(*program).putJobs, 2 * time.Second},
	{(*program).putJobsViaOutbox, 2 * time.Second},
	{(*program).work, 200 * time.Millisecond},
	{(*program).changeSubscription, 15 * time.Second},
	{(*program).consume, 3 * time.Second},
}

// startPrograms returns a function that ends the programs. Each finishes its present call.
func (w *world) startPrograms(round int) (end func()) {
	busy, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, d := range w.all {
		for kind, x := range programs {
			id := (round*maxDevices+d.place)*len(programs) + kind
			p := &program{device: d, id: id, dice: newDice(w.seed, uint64(100+id)), busy: busy, inRound: true}
			running.Go(func() { p.repeat(x.step, x.pause) })
		}
	}
	return func() {
		stop()
		running.Wait()
	}
}

// loneProgram returns a program outside of the rounds, on any device. stream chooses its dice, and is 3 to 99.
func (w *world) loneProgram(busy context.Context, stream int) *program {
	d := oneOf(w.dice, w.all...)
	return &program{device: d, dice: newDice(w.seed, uint64(stream)), busy: busy, life: d.powered()}
}

func (p *program) repeat(step func(*program), pause time.Duration) {
	for clock.Sleep(p.busy, p.dice.upTo(p.w.stretch(pause))) {
		if p.life = p.powered(); p.life.Err() == nil {
			step(p)
		}
	}
}

// pause returns false if the program has to end its step.
func (p *program) pause(d time.Duration) bool {
	ctx, cancel := context.WithCancel(p.life)
	defer cancel()
	defer context.AfterFunc(p.busy, cancel)()
	return clock.Sleep(ctx, d)
}

var errNoPower = errors.New("the program has lost its power")

// call makes a call with one of the usual timeouts, and adds it to the history. f returns the answer for that.
func (p *program) call(what string, f func(context.Context) (any, error)) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(p.life, oneOf(p.dice, 2*time.Second, 5*time.Second, p.w.stretch(5*time.Second)))
	defer cancel()
	answer, err := f(ctx)
	if p.life.Err() != nil {
		err = errNoPower // a dying agent may still have answered
	}
	if err != nil {
		answer = err
	}
	p.w.note("%s/%d %s, after %v: %+v", p.name, p.id, what, time.Since(began), answer)
	switch client.Code(err) {
	case api.CodeInternal, api.CodeBadRequest, api.CodeKeyReused:
		p.w.violate("%s on %s: %v", what, p.name, err)
	case api.CodeNotFound, api.CodeCompareFailed, api.CodeLockHeld, api.CodeLockLost:
		p.w.count(operations)
	}
	if err == nil {
		p.w.count(operations)
	}
	return err
}

// hadNoEffect reports whether an error promises that.
func hadNoEffect(err error) bool {
	switch client.Code(err) {
	case api.CodeNoLeader, api.CodeNotFounded, api.CodeRemoved, api.CodeStopping, api.CodeTooMany, api.CodeDiskFull, api.CodeLogFull:
		return true
	}
	return errors.Is(err, client.ErrUnreachable) && !errors.Is(err, client.ErrInterrupted)
}

// upload writes long values, so that messages need many packets, logs grow, and snapshots are frequent.
func (p *program) upload() {
	key := fmt.Sprint("files/", p.dice.below(20))
	value := make([]byte, p.dice.below(30_000))
	_ = p.call(fmt.Sprintf("puts %d bytes at %s", len(value), key), func(ctx context.Context) (any, error) {
		return p.client.Put(ctx, key, value, client.PutOptions{})
	})
}
