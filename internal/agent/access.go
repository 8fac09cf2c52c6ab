package agent

import (
	"context"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
)

// accessTask serves a limited socket for each grant. It reads the grants at the start, and when a command
// asks for it.
type accessTask struct {
	agent    *agent
	store    grants.Store
	reloaded wakeup.Signal

	reloading sync.Mutex // guards sockets and stopped
	sockets   map[string]*limitedSocket
	stopped   bool

	mu       sync.Mutex                // guards outcomes and served, so that the status never waits for a reload
	outcomes map[string]error          // by the name of the grant; nil while its socket is open
	served   map[string]*limitedSocket // a copy of sockets
}

type limitedSocket struct {
	grant  access.Grant
	revoke context.CancelFunc
	closed chan struct{}
}

func newAccessTask(a *agent, store grants.Store) *accessTask {
	return &accessTask{agent: a, store: store, reloaded: wakeup.New(), sockets: map[string]*limitedSocket{}, outcomes: map[string]error{}}
}

// run waits for the sockets, which close together with the main one.
func (t *accessTask) run(ctx context.Context) error {
	<-ctx.Done()
	t.reloading.Lock()
	defer t.reloading.Unlock()
	t.stopped = true
	for _, socket := range t.sockets {
		<-socket.closed
	}
	return nil
}

// reload makes the sockets match the files. The socket of an unchanged grant keeps its connections.
func (t *accessTask) reload() {
	t.reloading.Lock()
	defer t.reloading.Unlock()
	if t.stopped {
		return
	}
	outcomes := map[string]error{}
	names, err := t.store.Names()
	if err != nil {
		outcomes[""] = err
	}
	for name := range t.sockets {
		if !slices.Contains(names, name) {
			t.close(name)
		}
	}
	for _, name := range names {
		outcomes[name] = t.apply(name)
		if outcomes[name] != nil {
			t.close(name)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outcomes = outcomes
	t.served = maps.Clone(t.sockets)
	t.agent.health.changed.Wake()
	t.reloaded.Wake()
}

// endSessions ends the sessions of removed grants. It follows the locks, because a session may appear after the
// removal: in a replay of the log, or by a proposal that was under way.
func (t *accessTask) endSessions(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := t.agent.locks.State().Changed()
		var retry <-chan time.Time
		if t.agent.socket.EndOrphanedSessions(ctx, t.names) != nil {
			retry = time.After(time.Second)
		}
		select {
		case <-changed:
		case <-t.reloaded:
		case <-retry:
		case <-ctx.Done():
		}
	}
	return nil
}

// names returns the grants that had a file at the last reload, also the broken ones. It waits for a reload, whose
// new sockets already serve calls.
func (t *accessTask) names() (names []string, known bool) {
	t.reloading.Lock()
	defer t.reloading.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.outcomes)), t.outcomes[""] == nil
}

func (t *accessTask) apply(name string) error {
	grant, err := t.store.Load(name)
	if err != nil {
		return err
	}
	if err := t.store.Prepare(grant); err != nil {
		return err
	}
	if t.serves(grant) {
		return nil
	}
	t.close(name)
	if len(t.sockets) >= access.MaxGrants {
		return grants.ErrTooMany
	}
	return t.open(grant)
}

func (t *accessTask) serves(grant access.Grant) bool {
	socket, ok := t.sockets[grant.Name]
	return ok && reflect.DeepEqual(socket.grant, grant) && t.hasSocket(grant.Name)
}

// drift returns what a person has done to the files of a grant since it came into force.
func (t *accessTask) drift(inForce access.Grant) error {
	if !t.hasSocket(inForce.Name) {
		return fmt.Errorf("%s was deleted, or its mode was changed", t.store.Socket(inForce.Name))
	}
	stored, _ := t.store.Load(inForce.Name) // a broken file differs, too
	if !reflect.DeepEqual(stored, inForce) {
		return fmt.Errorf("%s has changed, and the socket still has the rights %q", t.store.File(inForce.Name), inForce.Flags())
	}
	if err := t.store.CheckModes(inForce.Name); err != nil {
		return err
	}
	return t.store.CheckGroup(inForce)
}

func (t *accessTask) hasSocket(name string) bool {
	info, err := os.Lstat(t.store.Socket(name)) // a listener that has failed removes its file, too
	return err == nil && info.Mode() == os.ModeSocket|0o666
}

func (t *accessTask) open(grant access.Grant) error {
	listener, err := app.ListenLimited(t.store.Socket(grant.Name))
	if err != nil {
		return err
	}
	ctx, revoke := context.WithCancel(context.Background())
	socket := &limitedSocket{grant: grant, revoke: revoke, closed: make(chan struct{})}
	t.sockets[grant.Name] = socket
	t.agent.log.Info("limited socket opened", "grant", grant.Name, "rights", grant.Flags())
	go func() {
		defer close(socket.closed)
		if err := t.agent.socket.ServeLimited(ctx, listener, grant); err != nil {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.outcomes[grant.Name] = err
		}
	}()
	return nil
}

func (t *accessTask) close(name string) {
	if socket, ok := t.sockets[name]; ok {
		socket.revoke()
		<-socket.closed
		delete(t.sockets, name)
		t.agent.log.Info("limited socket closed", "grant", name)
	}
}

// ReloadAccess serves POST /v1/access.
func (a *agent) ReloadAccess() { a.access.reload() }

// Access serves GET /v1/access.
func (a *agent) Access() api.Access {
	t := a.access
	t.mu.Lock()
	defer t.mu.Unlock()
	state := api.Access{Folder: t.store.Dir, Open: []string{}, Problems: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(t.outcomes)) {
		if err := t.outcomes[name]; err != nil {
			state.Problems[name] = err.Error()
			continue
		}
		state.Open = append(state.Open, name)
		if err := t.drift(t.served[name].grant); err != nil {
			state.Problems[name] = err.Error()
		}
	}
	return state
}
