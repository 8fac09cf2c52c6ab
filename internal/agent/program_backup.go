package agent

import (
	"errors"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/sys/appstate"
	"github.com/edgeraft/edgeraft/raft"
)

// CheckBackup fails if the program would drop a value of a backup. The restore would otherwise commit, and then stop
// every device. The restore itself refuses a backup with any other fault.
func (a *agent) CheckBackup(data []byte) error {
	p := a.program.app
	p.mu.Lock()
	scratch := appstate.Scratch(p.app)
	p.mu.Unlock()
	if scratch == nil {
		return nil
	}
	trial := newProgramApp(restoreOnly{scratch})
	trial.newest = p.newest
	err := newMachine(kv.New(kv.Options{}), &Program{app: trial}).Restore(data)
	if drop, ok := errors.AsType[*appstate.DropError](err); ok {
		return drop
	}
	return nil
}

// restoreOnly is an App that gets no commands.
type restoreOnly struct{ appstate.App }

func (restoreOnly) Apply(raft.Entry) []byte { return nil }
