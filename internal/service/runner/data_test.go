package runner

import (
	"context"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

type handedData struct {
	Data
	hand func(context.Context)
}

func (d handedData) Failed() error            { return nil }
func (d handedData) Hand(ctx context.Context) { d.hand(ctx) }

func TestLastVersionIsSentWhileTheLeaseLasts(t *testing.T) {
	const ttl = raft.Time(3_600_000)
	for name, c := range map[string]struct {
		renewal answer
		sent    bool
	}{
		"too late for the program": {answer{asked: now() - ttl*9/10}, true},
		"expired":                  {answer{asked: now() - ttl}, false},
		"lost":                     {answer{asked: now(), err: &client.Error{ErrorDetail: api.ErrorDetail{Code: api.CodeLockLost}}}, false},
	} {
		var sent bool
		s := &session{
			Options: Options{
				Data:     handedData{hand: func(ctx context.Context) { sent = ctx.Err() == nil }},
				Reporter: &Reporter{interrupt: func() {}}, manager: &manager{},
			},
			history: newHistory(), held: api.Lock{TTLMS: 3_600_000}, tenure: lock.NewTenure(now()-ttl, ttl), leasedUntil: now() + ttl,
		}
		s.handleAnswer(c.renewal)
		s.handData(t.Context(), nil)
		if sent != c.sent {
			t.Errorf("%s: sent is %t", name, sent)
		}
	}
}

type approachingData struct {
	Data
	near *bool
}

func (d approachingData) Approach(string) bool { return *d.near }

type stoppable struct {
	Process
	signals int
}

func (p *stoppable) Signal(syscall.Signal) { p.signals++ }

func TestProgramRunsUntilItsSuccessorIsNear(t *testing.T) {
	var near bool
	program := &stoppable{}
	var logged bool
	s := &session{Options: Options{Data: approachingData{near: &near}, Log: func(string, ...any) { logged = true }}, program: program}
	if s.moveTo("cellar"); program.signals > 0 || s.approaching == nil {
		t.Fatal("the program is stopped before its successor has caught up")
	}
	if s.moveTo(""); s.approaching != nil || s.moved || !logged {
		t.Fatal("a move that is off goes on, or ends without a word")
	}
	near = true
	if s.moveTo("cellar"); program.signals != 1 || !s.moved {
		t.Error("the program is not stopped")
	}
}
