package agent_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// hold appends a command, and hands over the state after it.
func (p *process) hold(state string) api.Position {
	p.t.Helper()
	at, err := p.socket.Append(p.ctx, "o", 1, []byte(state))
	p.check(err)
	p.handOverLater(at.Position, []byte(state))
	return at.Position
}

func (p *process) handOverLater(at api.Position, state []byte) (answer string) {
	return p.send("PUT", fmt.Sprintf("/v1/objects/o/checkpoint?lineage=%s&number=%d&later=true", at.Lineage, at.Number), state)
}

func TestHeldStateIsStoredAndAnnounced(t *testing.T) {
	testenv.Slow(t)
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	_, err := p.socket.OpenObject(s.ctx, "o", "", 1)
	s.check(err)
	// The stream stays open, because the agent stores what it holds as soon as it notices the end of one.
	events := make(chan api.ObjectEvent, 100)
	go func() {
		defer close(events)
		_ = p.socket.FollowObject(s.ctx, "o", client.FollowObjectOptions{Stored: true}, func(e api.ObjectEvent) error {
			events <- e
			return nil
		})
	}()
	await := func(kind string) api.ObjectEvent {
		for e := range events {
			if e.Kind == kind {
				return e
			}
		}
		t.Fatalf("the stream has ended without an event of the kind %s", kind)
		return api.ObjectEvent{}
	}
	await(api.KindCurrent)
	at := p.hold("one")
	if e := await(api.KindStored); e.Number != at.Number || e.SHA256 != fmt.Sprintf("%x", sha256.Sum256([]byte("one"))) {
		t.Errorf("after the state at %d: %+v", at.Number, e)
	}

	at = p.hold("two")
	if o, err := p.socket.OpenObject(s.ctx, "o", "", 1); err != nil || o.Checkpoint != at.Number {
		t.Errorf("the next program begins at %d, want %d: %v", o.Checkpoint, at.Number, err)
	}
	p.hold("grown from a wrong state")
	if err := p.socket.StoreCheckpoint(s.ctx, "o", at, []byte("wrong")); client.Code(err) != api.CodeStateDiffers {
		t.Errorf("another state: %v", err)
	}
	if o, err := p.socket.OpenObject(s.ctx, "o", "", 1); err != nil || o.Checkpoint != at.Number {
		t.Errorf("a program that differs has replaced the checkpoint at %d by one at %d: %v", at.Number, o.Checkpoint, err)
	}
	for range 2 {
		p.send("PUT", fmt.Sprintf("/v1/objects/o/seal?lineage=%s&number=%d", at.Lineage, at.Number+1), []byte("seal"))
	}
	if o, err := p.socket.OpenObject(s.ctx, "o", "", 1); err != nil || o.Number != at.Number+2 {
		t.Errorf("after a seal of command %d, the newest is %d: %v", at.Number+1, o.Number, err)
	}
	at = p.hold("three")
	p.stop()
	p = s.runPackaged(0)
	if o, err := p.socket.Object(s.ctx, "o"); err != nil || o.Checkpoint != at.Number {
		t.Errorf("after a restart of the agent, the checkpoint is at %d, want %d: %v", o.Checkpoint, at.Number, err)
	}
	if answer := p.handOverLater(at, make([]byte, api.SmallStateBytes+1)); !strings.Contains(answer, api.CodeTooLarge) {
		t.Errorf("a large state: %s", answer)
	}
}

func TestStoppedProgramIsAFinding(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	for _, end := range []func(context.Context) error{
		func(ctx context.Context) error { return p.socket.ClearStopped(ctx, "o", false) },
		func(ctx context.Context) error { return p.socket.ClearStopped(ctx, "o", true) },
		func(ctx context.Context) error { return p.socket.DeleteObject(ctx, "o") },
	} {
		_, err := p.socket.OpenObject(s.ctx, "o", "", 1)
		s.check(err)
		s.check(p.socket.ReportStopped(s.ctx, "o", "it lacks depsit"))
		p.finding("object_stopped", "object o reports a problem")
		s.check(end(s.ctx))
		if o, err := p.socket.OpenObject(s.ctx, "o", "", 1); err != nil || len(o.Stopped) > 0 {
			t.Errorf("%+v, %v", o, err)
		}
		p.noFinding("object_stopped")
	}
}

func TestOnlyAPersonEndsTheReportOfALostChange(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	for _, end := range []func(context.Context) error{
		func(ctx context.Context) error { return p.socket.ClearStopped(ctx, "o", true) },
		func(ctx context.Context) error { return p.socket.DeleteObject(ctx, "o") },
	} {
		_, err := p.socket.OpenObject(s.ctx, "o", "", 1)
		s.check(err)
		p.send("PUT", "/v1/objects/o/unsure", []byte("first"))
		p.send("PUT", "/v1/objects/o/unsure", []byte("second"))
		s.check(p.socket.ClearStopped(s.ctx, "o", false))
		p.finding("object_unsure", "It says: first")
		s.check(end(s.ctx))
		if o, err := p.socket.OpenObject(s.ctx, "o", "", 1); err != nil || len(o.Unsure) > 0 {
			t.Errorf("%+v, %v", o, err)
		}
	}
}

func TestOnlyACheckpointWithoutARecordIsReported(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	_, err := p.socket.OpenObject(s.ctx, "o", "", 1)
	s.check(err)
	add := func() api.Position {
		at, err := p.socket.Append(s.ctx, "o", 1, []byte("command"))
		s.check(err)
		return at.Position
	}
	record := func(at api.Position, state, reason string) (isReported bool) {
		target := fmt.Sprintf("/v1/objects/o/checked?lineage=%s&number=%d&sha256=%x", at.Lineage, at.Number, sha256.Sum256([]byte(state)))
		answer := p.send("PUT", target, []byte(reason))
		if !strings.Contains(answer, at.Lineage) {
			t.Fatal(answer)
		}
		return strings.Contains(answer, `"unsure"`)
	}
	at := add()
	s.check(p.socket.StoreCheckpoint(s.ctx, "o", at, []byte("one")))
	if record(at, "one", "the first record") {
		t.Error("an object without records is reported")
	}
	for range 40 {
		at = add()
		if record(at, "not stored", "further records") {
			t.Fatal("the record of the present checkpoint has made room for others")
		}
	}
	s.check(p.socket.StoreCheckpoint(s.ctx, "o", at, []byte("another state")))
	if !record(at, "another state", "it has escaped") {
		t.Error("another state at the number of a record is not reported")
	}
}

func TestBadCallsOfAWriterChangeNothing(t *testing.T) {
	s := newSite(t, 1, 1)
	p := s.foundPackaged(0)
	o, err := p.socket.OpenObject(s.ctx, "o", "", 1)
	s.check(err)
	writer := "o/writer?lineage=" + o.Lineage
	for _, c := range []struct{ method, target, body, code string }{
		{"PUT", writer + "&number=1&has=none", "", api.CodeBadRequest},
		{"PUT", writer + "&number=1&has=none&build=a/b", "", api.CodeBadRequest},
		{"PUT", writer + "&number=2&has=none&build=b", "", api.CodeBadRequest},
		{"PUT", writer + "&number=1&has=all&build=b", "", api.CodeBadRequest},
		{"PUT", writer + "&number=1&has=seal&build=b", "", api.CodeBadRequest},
		{"PUT", writer + "&number=1&has=seal&build=b", "\xff", api.CodeBadRequest},
		{"PUT", writer + "&number=1&has=seal&build=b", strings.Repeat("x", api.MaxSealBytes+1), api.CodeBadRequest},
		{"PUT", writer + "&number=1&has=state&build=b", padding, api.CodeTooLarge},
		{"PUT", writer + "x&number=1&has=none&build=b", "", api.CodeUnknownPosition},
		{"GET", "absent/writers", "", api.CodeNotFound},
		{"GET", "o/follow?build=a/b", "", api.CodeBadRequest},
		{"PUT", "o/wanted?number=0", "", api.CodeBadRequest},
		{"PUT", "o/wanted?number=2", "", api.CodeBadRequest},
		{"PUT", "o/checked?lineage=" + o.Lineage + "&number=1&sha256=00", "", api.CodeBadRequest},
		{"PUT", "o/unsure", "", api.CodeBadRequest},
		{"PUT", "absent/unsure", "why", api.CodeNotFound},
	} {
		if answer := p.send(c.method, "/v1/objects/"+c.target, []byte(c.body)); !strings.Contains(answer, `"code":"`+c.code) {
			t.Errorf("%s %s: %s, want %s", c.method, c.target, answer, c.code)
		}
	}
	if found, err := p.socket.Writers(s.ctx, "o", false); err != nil || len(found.Writers) > 0 || found.Object.Checkpoint > 0 {
		t.Errorf("%+v, %v", found, err)
	}
}
