package doctor

import (
	"fmt"
	"os"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/fence"
	"github.com/edgeraft/edgeraft/internal/failover/silence"
)

const checkSilence = "fenced programs"

// Silence tells what this device does against the late packets of a fenced program.
type Silence struct {
	root   bool
	resets error
	gates  map[string]error // by the name of the slice; nil if its supervisor has attached a packet gate
}

// ProbeSilence must be called before this process gives up the rights of root.
func ProbeSilence() Silence {
	return Silence{root: os.Geteuid() == 0, resets: silence.CheckResets(), gates: fence.CheckPacketGates()}
}

func fencedPrograms(s Subject) []Finding {
	if s.Status == nil || len(s.Status.Services) == 0 {
		return nil
	}
	return []Finding{judgeSilence(s.Silence, s.Status.Services)}
}

// gatesOf reports whether this device supervises one of the services, and names the first that has no gate here.
func (f Silence) gatesOf(services []api.Service) (supervised bool, ungated error) {
	for _, s := range services {
		err, here := f.gates[failover.Slice(s.Name)]
		if !here || s.Spec == nil {
			continue
		}
		if err != nil {
			return true, fmt.Errorf("%s: %w", s.Name, err)
		}
		supervised = true
	}
	return supervised, nil
}

// judgeSilence returns at most a note, because a person can seldom change the kernel.
func judgeSilence(f Silence, services []api.Service) Finding {
	supervised, ungated := f.gatesOf(services)
	const late = "their old TCP data may arrive after a failover"
	note := func(format string, args ...any) Finding {
		return found(groupMachine, checkSilence, Note, format, args...)
	}
	switch {
	case supervised && !f.root:
		return note("only root can tell whether their packets are dropped").typing("sudo edgeraft doctor")
	case f.resets != nil && supervised && ungated == nil:
		return note("their packets are dropped, but their connections are not reset (%v), so %s if the service soon returns here", f.resets, late)
	case f.resets != nil:
		return note("their connections are not reset (%v), so %s", f.resets, late).
			do("use Linux 5.8 or later; a container needs --cap-add SYS_PTRACE")
	case supervised && ungated != nil:
		return note("their connections are reset, but their packets are not dropped (%v), so %s if they close a connection early", ungated, late).
			do("the gate needs Linux 5.8 or later with cgroup v2 and CONFIG_CGROUP_BPF, and the status has the supervisor's reason").
			typing("sudo edgeraft service status")
	case supervised:
		return found(groupMachine, checkSilence, OK, "their packets are dropped, and their connections are reset")
	}
	return found(groupMachine, checkSilence, OK, "their connections are reset")
}
