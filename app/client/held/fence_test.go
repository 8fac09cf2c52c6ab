package held

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// fakeAgent grants each lock with the token 7, has each key, and passes the changes of keys to change.
func fakeAgent(t *testing.T, change http.HandlerFunc) *client.Client {
	t.Helper()
	listener, err := net.Listen("unix", filepath.Join(testenv.ShortDir(t), "s"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		lock, isLock := strings.CutPrefix(r.URL.Path, "/v1/locks/")
		switch {
		case isLock:
			fmt.Fprintf(w, `{"name":%q,"token":7,"ttl_ms":600000}`, filepath.Dir(lock))
		case r.Method == http.MethodGet:
			w.Header().Set(api.HeaderIndex, "9")
			fmt.Fprint(w, "{}")
		default:
			change(w, r)
		}
	})}
	go func() { _ = server.Serve(listener) }() // returns ErrServerClosed
	agent := client.New(listener.Addr().String())
	t.Cleanup(func() {
		agent.Close()
		server.Close()
	})
	return agent
}

// inLock calls do with the context that Lock passes.
func inLock(t *testing.T, ctx context.Context, agent *client.Client, name string, do func(context.Context)) {
	t.Helper()
	err := Lock(ctx, agent, name, client.AcquireOptions{}, func(ctx context.Context, _ uint64) error {
		do(ctx)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func put(ctx context.Context, c *client.Client) error {
	_, err := c.Put(ctx, "k", nil, client.PutOptions{})
	return err
}

var changes = map[string]func(context.Context, *client.Client) error{
	"Put":   put,
	"Retry": func(ctx context.Context, c *client.Client) error { return c.Retry(ctx, client.Key{}, put) },
	"Delete": func(ctx context.Context, c *client.Client) error {
		_, err := c.Delete(ctx, "k", client.DeleteOptions{})
		return err
	},
	"Txn": func(ctx context.Context, c *client.Client) error {
		_, err := c.Txn(ctx, api.Txn{})
		return err
	},
	"Modify": func(ctx context.Context, c *client.Client) error {
		return c.Modify(ctx, "k", func(old []byte) ([]byte, error) { return old, nil })
	},
}

func TestContextFencesChanges(t *testing.T) {
	t.Parallel()
	fences := make(chan string, 1)
	record := func(w http.ResponseWriter, r *http.Request) {
		fences <- r.URL.Query().Get("lock") + r.URL.Query().Get("token")
		fmt.Fprint(w, "{}")
	}
	agent := fakeAgent(t, record)
	other := fakeAgent(t, record)
	expect := func(what string, ctx context.Context, c *client.Client, want string) {
		for name, change := range changes {
			if err := change(ctx, c); err != nil {
				t.Errorf("%s, %s: %v", what, name, err)
			} else if got := <-fences; got != want {
				t.Errorf("%s, %s: the fence is %q, want %q", what, name, got, want)
			}
		}
	}
	inLock(t, t.Context(), agent, "outer", func(outer context.Context) {
		var ended context.Context
		inLock(t, outer, agent, "inner", func(inner context.Context) {
			expect("the innermost lock", inner, agent, "inner7")
			expect("no fence", client.WithoutFence(inner), agent, "")
			ended = inner
		})
		expect("after the inner lock", outer, agent, "outer7")
		expect("a second client", outer, client.New(agent.Socket()), "outer7")
		expect("the client's own fence", outer, other.WithFence(client.Fence{Lock: "own", Token: 3}), "own3")
		expect("without the cancellation", context.WithoutCancel(ended), agent, "inner7")
		for name, change := range changes {
			if err := change(ended, agent); client.Code(err) != api.CodeLockLost || !errors.Is(err, ErrLost) {
				t.Errorf("%s after the release: %v", name, err)
			}
			if err := change(outer, other); err == nil {
				t.Errorf("%s through another socket has the fence %q", name, <-fences)
			} else if !strings.Contains(err.Error(), "WithoutFence") {
				t.Errorf("%s through another socket: %v", name, err)
			}
		}
	})
}

// TestLossDuringAChange checks that the code lock_lost is given only to a change that cannot have committed.
func TestLossDuringAChange(t *testing.T) {
	t.Parallel()
	for name, change := range changes {
		ctx, lose := context.WithCancelCause(t.Context())
		unanswered := make(chan struct{})
		err := change(ctx, fakeAgent(t, func(http.ResponseWriter, *http.Request) {
			lose(ErrLost)
			<-unanswered
		}))
		close(unanswered)
		if client.Code(err) != "" || !errors.Is(err, client.ErrInterrupted) || !errors.Is(err, ErrLost) {
			t.Errorf("%s without an answer: %v", name, err)
		}
	}

	agent := fakeAgent(t, nil)
	tests := []struct {
		name      string
		key       client.Key
		try, want string
	}{
		{"a refused try", client.Key{}, api.CodeNoLeader, api.CodeLockLost},
		{"a try that may have committed", client.Key{}, api.CodeOutcomeUnknown, api.CodeOutcomeUnknown},
		{"a key that may have been used before", client.Key{Text: "old"}, api.CodeNoLeader, api.CodeNoLeader},
	}
	for _, test := range tests {
		ctx, lose := context.WithCancelCause(t.Context())
		err := agent.Retry(ctx, test.key, func(context.Context, *client.Client) error {
			lose(ErrLost)
			return &client.Error{ErrorDetail: api.ErrorDetail{Code: test.try}}
		})
		if client.Code(err) != test.want {
			t.Errorf("%s: %v", test.name, err)
		}
		if err := put(ctx, agent.WithKey(client.Key{Text: "old"})); !errors.Is(err, client.ErrInterrupted) {
			t.Errorf("a repetition by the caller: %v", err)
		}
	}
}

func TestPresenceIgnoresALockAroundIt(t *testing.T) {
	t.Parallel()
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	removals := make(chan string, 1)
	agent := fakeAgent(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			removals <- r.URL.Query().Get("lock")
		}
		leave()
		fmt.Fprint(w, "{}")
	})
	inLock(t, ctx, agent, "pump", func(ctx context.Context) {
		if err := Present(ctx, agent, "k", nil, Options{}); err != nil {
			t.Error(err)
		}
	})
	if len(removals) != 1 || <-removals != "" {
		t.Error("the key was not removed without a fence")
	}
}
