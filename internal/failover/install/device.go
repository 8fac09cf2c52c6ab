package install

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/control"
	"github.com/edgeraft/edgeraft/internal/failover/data/filesync"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/service"
)

// systemdTimeout allows for a reload on a device that swaps. systemd answers no other call meanwhile.
const systemdTimeout = 5 * time.Minute

// Device is this device. Its methods need root's rights.
type Device struct {
	control.Cluster
	// Agent is that of Cluster.
	Agent   Agent
	Systemd Systemd
	// Root is the folder below which the files of services lie.
	Root failover.Root
	// Progress, if not nil, shows how far the copy of the data has got.
	Progress func(percent int, text string)
	// ChooseSide asks whose data the service is to use. Add needs it.
	ChooseSide func(context.Context) (Side, error)
	// Agree, if not nil, asks a person whether --data auto may take a folder.
	Agree func(ctx context.Context, question string) (bool, error)
	// Typed has the arguments of the command, so that a refusal can offer a corrected one.
	Typed []string
	// AgentFolders has the folders with the agent's database and key.
	AgentFolders []string
	// Grants has the grants that --access may name.
	Grants grants.Store
	// Confirm returns an error unless the person agrees to strand this service. Remove needs it.
	Confirm func(ctx context.Context, name string) error
}

// NewDevice returns the device on which this program runs.
func NewDevice(agent Agent, say func(format string, args ...any)) *Device {
	return &Device{Cluster: control.Cluster{Agent: agent, Say: say}, Agent: agent, Systemd: manager{&systemd.Manager{Timeout: systemdTimeout}}}
}

func (d *Device) changes() failover.ChangeLock {
	return failover.ChangeLock(d.Root.Path(string(failover.Changes)))
}

// Agent is the agent of a Device.
type Agent interface {
	control.Agent
	replica.Agent
	filesync.Cluster
	DeleteService(ctx context.Context, name string) error
	ForgetData(ctx context.Context, name string) error
	Socket() string
}

// Systemd is the service manager of a Device.
type Systemd interface {
	Describe(ctx context.Context, unit string) (systemd.Description, error)
	Dependents(ctx context.Context, spec service.Spec) ([]systemd.Dependent, error)
	// Start starts a unit anew.
	Start(ctx context.Context, unit string) error
	Stop(ctx context.Context, unit string) error
	// StopListening ends the listeners that a supervisor has left for a unit.
	StopListening(ctx context.Context, unit string) error
	Enable(ctx context.Context, unit string) error
	Disable(ctx context.Context, unit string) error
	Reload(ctx context.Context) error
}

type manager struct{ *systemd.Manager }

func (m manager) Start(ctx context.Context, unit string) error {
	return (&systemd.Unit{Manager: m.Manager, Name: unit}).Restart(ctx)
}

func (m manager) Stop(ctx context.Context, unit string) error {
	return (&systemd.Unit{Manager: m.Manager, Name: unit}).Stop(ctx)
}

func (m manager) StopListening(ctx context.Context, unit string) error {
	return (&systemd.Unit{Manager: m.Manager, Name: unit}).Listen(ctx, false)
}
