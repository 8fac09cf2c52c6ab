package systemd

import (
	"errors"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// A machine that outlives its test writes to a folder that is being removed.
func TestMachineEndsWithItsTest(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	root := debianRoot(t, Oldest)
	var m *Machine
	booted := t.Run("with a unit that stops slowly", func(t *testing.T) {
		m = boot(t, lab.New(t, 1), root, 1)
		m.must("systemd-run", "--property=ExecStop=/bin/sleep 20", "/bin/sleep", "100000")
	})
	if booted && !errors.Is(syscall.Kill(m.PID, 0), syscall.ESRCH) {
		t.Error("the systemd of the machine still runs")
	}
}
