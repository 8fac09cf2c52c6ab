package systemd

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// The commands of edgeraft that the unit files run. Installed files have them, so they never change.
const (
	CommandSupervise = "service-supervise"
	CommandGate      = "service-gate"
	CommandFence     = "service-fence"
)

// ExitHalted is the exit code of a supervisor whose service was stopped with systemctl.
const ExitHalted = 3

// Files makes the unit files of one service. They contain only validated names and quoted paths, and no
// other text of a user.
type Files struct {
	Spec    service.Spec
	Access  failover.LocalAccess
	Program string // path of edgeraft
	Group   uint32 // that may use the agent's socket
}

// quoted returns a text as one word of a unit file, without specifiers.
func quoted(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "\n", `\n`, "\r", `\r`).Replace(text) + `"`
}

func (f Files) command(name string) string {
	return fmt.Sprintf("%s %s %s", quoted(f.Program), name, f.Spec.Name)
}

func (f Files) header() string {
	return fmt.Sprintf("# Keeps %s on one device at a time. To undo it: sudo edgeraft service remove %[1]s\n", f.Spec.Name)
}

// Gate returns the drop-in of a unit.
func (f Files) Gate(unit Description) string {
	name := f.Spec.Name
	gate := fence.GateOf(name)
	text := f.header() + fmt.Sprintf(`[Unit]
Wants=%s
ConditionPathExists=%s

[Service]
Slice=%s
ExecCondition=+%s
Environment=EDGERAFT_LOCK=%s
EnvironmentFile=-%s
`, service.SupervisorUnit(name), gate.OpenFile(), failover.Slice(name), f.command(CommandGate), name, gate.EnvironmentFile())
	if f.Spec.Socket {
		text += fmt.Sprintf("SupplementaryGroups=%d\n", f.Group)
	}
	if f.Spec.Access != "" {
		text += fmt.Sprintf("SupplementaryGroups=%s\nEnvironment=%s\n", f.Access.Group, quoted("EDGERAFT_SOCKET="+f.Access.Socket(f.Spec.Access)))
	}
	if !unit.Oneshot {
		text += `# The supervisor restarts the unit, here or on another device. A unit that waits for
# its restart has ended by itself, and was not stopped with systemctl.
Restart=always
RestartSec=1d
RestartPreventExitStatus=
`
	}
	return text
}

// Supervisor returns the unit of the supervisor.
func (f Files) Supervisor() string {
	var needs string
	if f.Spec.Compose != "" {
		needs = "Wants=docker.service\nAfter=docker.service\n"
	}
	return f.header() + fmt.Sprintf(`[Unit]
Description=edgeraft supervisor of %s
Documentation=man:edgeraft(1)
Requires=%s
After=%[2]s edgeraft.service dbus.service
%sStartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=%s
# Ends the service, however the supervisor has ended.
ExecStopPost=%s
# While it has the lock, the supervisor sets both times to the end of its lease.
WatchdogSec=10min
TimeoutStopSec=5s
WatchdogSignal=SIGKILL
KillMode=mixed
OOMScoreAdjust=-900
CPUWeight=300
Restart=always
RestartSec=1s
RestartPreventExitStatus=%d
SuccessExitStatus=%[6]d

[Install]
WantedBy=multi-user.target
`, f.Spec.Name, failover.Slice(f.Spec.Name), needs, f.command(CommandSupervise), f.command(CommandFence), ExitHalted)
}

// WriteFile makes a file of a service durable. With an empty gate after a power cut, a unit would run without its lock.
func WriteFile(path string, text []byte, mode fs.FileMode) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := smallfile.Replace(path, text); err != nil {
		return err
	}
	// The agent looks for these files, whatever root's umask is.
	if err := os.Chmod(path, mode); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	return smallfile.SyncDir(filepath.Dir(dir))
}
