package compose

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/execwatch"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// fakePrograms reports no program. Its Next returns an error for each one that is sent to it.
type fakePrograms struct {
	reading, closed chan struct{}
	next            chan error
	unmarkable      error
}

func newFakePrograms() *fakePrograms {
	return &fakePrograms{reading: make(chan struct{}), closed: make(chan struct{}), next: make(chan error)}
}

func (f *fakePrograms) Add(string) error { return f.unmarkable }

func (f *fakePrograms) Close() error {
	close(f.closed)
	return nil
}

func (f *fakePrograms) Next() (execwatch.Process, error) {
	close(f.reading)
	select {
	case err := <-f.next:
		return execwatch.Process{}, err
	case <-f.closed:
		return execwatch.Process{}, os.ErrClosed
	}
}

func TestListenerTellsOfEachFailureAndRecovers(t *testing.T) {
	bin := t.TempDir()
	t.Setenv("PATH", bin)
	if err := os.WriteFile(filepath.Join(bin, "docker"), nil, 0o700); err != nil {
		t.Fatal(err)
	}
	opening := make(chan struct{})
	opened := make(chan *fakePrograms)
	open := func() (programWatcher, error) {
		opening <- struct{}{}
		if programs := <-opened; programs != nil {
			return programs, nil
		}
		return nil, syscall.ENOSYS
	}
	var l Listener
	expect := func(when string, want error) {
		t.Helper()
		if got := l.Renew(); !errors.Is(got, want) {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	commands := l.commandsOf(ctx, open, 0)

	<-opening
	opened <- nil
	<-opening
	expect("without fanotify", syscall.ENOSYS)
	first := newFakePrograms()
	opened <- first
	<-first.reading
	expect("while it listens", nil)
	first.next <- syscall.EMFILE
	<-opening
	<-first.closed
	expect("after a failed read", syscall.EMFILE)
	second := newFakePrograms()
	second.unmarkable = syscall.EINVAL
	opened <- second
	<-second.reading
	expect("before Linux 5.0", syscall.EINVAL)
	cancel()
	if command, more := <-commands; more {
		t.Errorf("nobody has typed %+v", command)
	}
}

func TestOnlyPeopleWhoMayUseDockerCount(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "docker.sock")
	if err := errors.Join(os.WriteFile(socket, nil, 0o600), os.Chmod(socket, 0o660)); err != nil {
		t.Fatal(err)
	}
	stranger := os.Geteuid() + 1
	for what, c := range map[string]struct {
		process execwatch.Process
		socket  string
		want    bool
	}{
		"root":             {execwatch.Process{}, socket, true},
		"the group docker": {execwatch.Process{User: stranger, Groups: []int{os.Getegid()}}, socket, true},
		"another user":     {execwatch.Process{User: stranger}, socket, false},
		"edgeraft":         {execwatch.Process{Parent: os.Getpid()}, socket, false},
		"without dockerd":  {execwatch.Process{}, socket + ".gone", false},
	} {
		if got := typedByPerson(c.process, c.socket); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
}

func TestCommandLastsUntilTheFirstCallAfterItsEnd(t *testing.T) {
	var l Listener
	lives := true
	l.add(heardCommand{reconcile.Command{Wish: reconcile.WishStop}, func() bool { return lives }})
	expect := func(want ...reconcile.Command) {
		t.Helper()
		if got := l.Commands(); !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	expect(reconcile.Command{Wish: reconcile.WishStop, AtWork: true})
	lives = false
	l.add(heardCommand{reconcile.Command{Wish: reconcile.WishStart}, func() bool { return false }})
	expect(reconcile.Command{Wish: reconcile.WishStop, Repeated: true}, reconcile.Command{Wish: reconcile.WishStart})
	expect()
}
