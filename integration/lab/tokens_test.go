package lab

import (
	"errors"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// The kernel kills a Process when the thread that has started it ends, so listen must end no thread.
func TestListeningKillsNoProcess(t *testing.T) {
	n := New(t, 1)
	var all []*Process
	for range 20 {
		all = append(all, Start(t, Command{Name: "a bystander", Args: []string{"sleep", "infinity"}}))
		listener, err := n.listen(1, n.Addr(1)+":0", KeepAll)
		if err != nil {
			t.Fatal(err)
		}
		_ = listener.Close()
	}
	for i, p := range all {
		p.signal(syscall.SIGTERM)
		exit, ok := errors.AsType[*exec.ExitError](p.Wait(time.Minute))
		if !ok || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
			t.Errorf("process %d did not live until its SIGTERM: %v", i, exit)
		}
	}
}
