package doctor

import (
	"os"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service/fence"
	"github.com/edgeraft/edgeraft/internal/service/silence"
)

const checkSilence = "fenced programs"

// Silence tells what this device can do against the late packets of a fenced program.
type Silence struct {
	supervised   bool // there are services, and not only plain locks
	root         bool
	resets, gate error
}

// ProbeSilence must be called before this process gives up the rights of root.
func ProbeSilence() Silence {
	return Silence{root: os.Geteuid() == 0, resets: silence.CheckResets(), gate: fence.CheckPacketGate()}
}

func fencedPrograms(s Subject) []Finding {
	if s.Status == nil || len(s.Status.Services) == 0 {
		return nil
	}
	s.Silence.supervised = slices.ContainsFunc(s.Status.Services, func(s api.Service) bool { return s.Spec != nil })
	return []Finding{judgeSilence(s.Silence)}
}

// judgeSilence returns at most a note, because a person can seldom change the kernel.
func judgeSilence(f Silence) Finding {
	const late = "their old TCP data may arrive after a failover"
	note := func(format string, args ...any) Finding {
		return found(groupMachine, checkSilence, Note, format, args...)
	}
	switch {
	case f.supervised && !f.root:
		return note("only root can tell whether their packets are dropped").typing("sudo edgeraft doctor")
	case f.resets != nil && f.supervised && f.gate == nil:
		return note("their packets are dropped, but their connections are not reset (%v), so %s if the service soon returns here", f.resets, late)
	case f.resets != nil:
		return note("their connections are not reset (%v), so %s", f.resets, late).
			do("use Linux 5.8 or later; a container needs --cap-add SYS_PTRACE")
	case f.supervised && f.gate != nil:
		return note("their connections are reset, but their packets are not dropped (%v), so %s if they close a connection early", f.gate, late).
			do("use Linux 5.8 or later with cgroup v2 and CONFIG_CGROUP_BPF")
	case f.supervised:
		return found(groupMachine, checkSilence, OK, "their packets are dropped, and their connections are reset")
	}
	return found(groupMachine, checkSilence, OK, "their connections are reset")
}
