package bridge

import (
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

func TestTermsBeginAndEnd(t *testing.T) {
	const none = -1
	var r role
	start := time.Now()
	for second, step := range []struct {
		leader     string
		term, last uint64
		changed    bool
		next       uint64 // of the commands in a new term
		ledUntil   int    // the second
	}{
		{leader: "", term: 1, last: 50},
		{leader: "me", term: 2, last: 55, changed: true, next: 51, ledUntil: none}, // the log before a boot is not new
		{leader: "me", term: 2, last: 60},
		{leader: "other", term: 3, last: 70, changed: true},
		{leader: "", term: 3, last: 80},
		{leader: "", term: 4, last: 80},
		{leader: "me", term: 4, last: 82, changed: true, next: 81, ledUntil: 4},
		{leader: "me", term: 6, last: 90, changed: true, next: 91, ledUntil: 7},
	} {
		s := api.Status{Node: api.Node{ID: "me", Term: step.term, Last: step.last}, Cluster: api.Cluster{Leader: step.leader}}
		next, changed := r.observe(s, start.Add(time.Duration(second)*time.Second))
		if changed != step.changed || (next != nil) != (step.next != 0) {
			t.Fatalf("second %d: %+v, %t", second, next, changed)
		}
		want := start.Add(time.Duration(step.ledUntil) * time.Second)
		if step.ledUntil == none {
			want = time.Time{}
		}
		if next != nil && (next.commands.Next != step.next || !next.ledUntil.Equal(want)) {
			t.Errorf("second %d: %+v", second, next)
		}
	}
}

func TestWhereCommandsGoOn(t *testing.T) {
	own := position{Next: 50, Previous: 40}
	older := position{Next: 30, Previous: 20}
	guess := position{Next: 50, guessed: true}
	refusal := func(code string, from uint64) error {
		return &client.Error{ErrorDetail: api.ErrorDetail{Code: code, ResumeFrom: from}}
	}
	for name, c := range map[string][2]position{
		"after a takeover":               {guess.after(&older), older},
		"at a broker from an old file":   {own.after(&older), own},
		"at an empty broker":             {guess.after(nil), {Next: 50}},
		"after a bridge without propose": {guess.after(&position{}), {Next: 50}},
		"after dropped history":          {own.afterError(refusal(api.CodeCompacted, 70)), {Next: 70}},
		"beyond the log":                 {own.afterError(refusal(api.CodeUnknownPosition, 0)), {}},
		"after a broken stream":          {own.afterError(errors.New("EOF")), own},
	} {
		if c[0] != c[1] {
			t.Errorf("%s: %+v, want %+v", name, c[0], c[1])
		}
	}
}
