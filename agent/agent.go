package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// App is a state machine that the agents of a cluster replicate. The agent never calls two of
// its methods at the same time. All devices of a cluster must run the same App.
type App interface {
	// Apply executes a committed command, e.Data, and returns its result for the caller of
	// Propose. It must do the same on every device: it uses e.Time in place of the clock, no
	// random numbers, and no files. It must be quick, because heartbeats wait for it.
	Apply(e raft.Entry) []byte
	// Snapshot returns the whole state as bytes. If it cannot, it panics with the reason. The agent then
	// goes on, keeps the commands, and has the finding state_unstorable.
	Snapshot() []byte
	// Restore replaces the whole state by that of a Snapshot.
	Restore(data []byte) error
}

// Config has the settings of an agent. App and Dir are needed.
type Config struct {
	// App must be in its first state, without any command.
	App App
	// Dir is the directory of the database, the key and the socket. It belongs to this agent.
	Dir string
	// Key is the invitation of the cluster, from NewKey. All devices have the same. Without a
	// Key, the device waits for `edgeraft init` or `edgeraft join` on its socket.
	Key string
	// Devices is how many new devices found the cluster together, the same number on each.
	// With 1 this device founds a cluster alone. With 0 it joins an existing cluster.
	Devices int
	// Peers are the addresses, host:port, of the other devices. Without Peers, the devices find
	// each other by mDNS.
	Peers []string
	// Settings has further settings by their names in docs/reference/configuration.md, such as
	// "udp.listen": ":7600".
	Settings map[string]string
	// Log receives the lines that the agent logs. The default is os.Stderr.
	Log io.Writer
	// SkipStateCheck turns off the finding states_differ, for an App whose Snapshot has different
	// bytes for equal states.
	SkipStateCheck bool
}

// Result is the result of a committed command.
type Result struct {
	Index uint64 // of the command in the log
	Data  []byte // that App.Apply returned
}

// Agent is a device of a cluster. Its methods may be called from any goroutine, also before
// Run. They wait for the agent to start, and for a leader.
type Agent struct {
	program *agent.Program
	client  *client.Client
}

// NewKey returns the invitation for a new cluster. Devices with the same invitation and
// cluster name form one cluster. It is a secret.
func NewKey() string { return seal.NewKey().Text() }

// New returns an agent that does not run yet. Most programs call the function Run instead.
func New(c Config) (*Agent, error) {
	if c.App == nil || c.Dir == "" {
		return nil, errors.New("make an agent: Config.App and Config.Dir are needed")
	}
	cfg, err := config.ForProgram(c.Dir, c.Settings)
	if err != nil {
		return nil, fmt.Errorf("make an agent: %w", err)
	}
	if len(c.Peers) > 0 {
		cfg.Peers, cfg.Discovery = c.Peers, config.DiscoveryOff
	}
	switch {
	case c.Devices < 0:
		return nil, fmt.Errorf("make an agent: Config.Devices is %d; use 0 to join a cluster", c.Devices)
	case c.Devices > 1:
		cfg.BootstrapExpect = c.Devices
	}
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("make an agent: %w", err)
	}
	if c.Log == nil {
		c.Log = os.Stderr
	}
	program, err := agent.NewProgram(cfg, c.App, c.Key, c.Devices == 1, c.Log)
	if err != nil {
		return nil, fmt.Errorf("make an agent: %w", err)
	}
	if c.SkipStateCheck {
		program.SkipStateCheck()
	}
	return &Agent{program, client.New(cfg.Socket)}, nil
}

// Run runs the agent until ctx ends, and then returns nil. Any other end is an error that only a
// restart of the program can repair. Run can be called once.
func (a *Agent) Run(ctx context.Context) error { return a.program.Run(ctx) }

// Propose commits a command and returns its result, on any device. After the error
// raft.ErrOutcomeUnknown the command may still take effect, so a repetition could execute it
// twice; ProposeOnce prevents that.
func (a *Agent) Propose(ctx context.Context, command []byte) (Result, error) {
	return result(a.program.Propose(ctx, "", command, nil))
}

// ProposeOnce is Propose for a command that must take effect once. The caller repeats it with
// the same key after an error, on any device, and gets the result of the first time. The
// cluster keeps a key for at least an hour. A key has 1 to 64 bytes.
func (a *Agent) ProposeOnce(ctx context.Context, key string, command []byte) (Result, error) {
	if key == "" {
		return Result{}, envelope.ErrBadKey
	}
	return result(a.program.Propose(ctx, key, command, nil))
}

// ProposeLogged is Propose. Besides, it calls logged with the index of the command as soon as
// this device has the command in its log, before the command is committed. After a change of
// leader, logged may be called again with another index. It must not block.
func (a *Agent) ProposeLogged(ctx context.Context, command []byte, logged func(index uint64)) (Result, error) {
	return result(a.program.Propose(ctx, "", command, func(i raft.Index) { logged(uint64(i)) }))
}

func result(r envelope.Result, err error) (Result, error) {
	if err != nil {
		return Result{}, err
	}
	if r.Status != envelope.Applied {
		return Result{}, fmt.Errorf("the command was refused: %v", r.Status)
	}
	return Result{Index: uint64(r.Index), Data: r.Data}, nil
}

// Read calls f when the App of this device has every command that was acknowledged on any
// device before the call. The App does not change while f runs, so f must be quick and must
// not call Propose.
func (a *Agent) Read(ctx context.Context, f func()) error { return a.program.Read(ctx, f) }

// ReadStale is Read with the last state of this device, which may lack newer commands. It needs no leader, and waits
// only until the device has replayed its log after a start. After a power cut or a crash, that state may also lack the
// commands of the last half minute, until there is a leader. A device that has never had a cluster has the first state.
func (a *Agent) ReadStale(ctx context.Context, f func()) error { return a.program.ReadStale(ctx, f) }

// Snapshot stores the state in place of the log. The agent does that by itself when the log
// has grown. A state that cannot be stored is an error.
func (a *Agent) Snapshot(ctx context.Context) error { return a.program.Snapshot(ctx) }

// Status returns the members, the leader, the findings and the storage, like `edgeraft status --json`.
func (a *Agent) Status(ctx context.Context) (api.Status, error) { return a.program.Status(ctx) }

// OpenPage opens the web page on a TCP port of all devices, and returns its links for this device.
// Port 0 closes the page, and ends its links. The page shows no keys until `edgeraft web --show` names them.
func (a *Agent) OpenPage(ctx context.Context, port int) (api.Page, error) {
	return a.program.OpenPage(ctx, port)
}

// Client returns a client of the agent's socket, for the built-in keys and values, locks,
// membership and backups. Its calls fail while there is no socket. The function Run waits for the
// socket; a program that runs the agent itself can wait with Status.
func (a *Agent) Client() *client.Client { return a.client }
