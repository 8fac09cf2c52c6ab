package proctree

import (
	"bufio"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"
)

func TestQuickSearchFindsGrandchildren(t *testing.T) {
	parent := exec.Command("sh", "-c", "sleep 60 & sh -c 'sleep 60 & echo ready; wait' & wait")
	parent.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	output, err := parent.StdoutPipe()
	if err == nil {
		err = parent.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	pid := parent.Process.Pid
	t.Cleanup(func() {
		_ = syscall.Kill(-pid, syscall.SIGKILL)
		_ = parent.Wait()
	})
	if _, err := bufio.NewReader(output).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	quick, all := QuickDescendantsOfChild(os.Getpid(), pid), Descendants(pid)
	slices.Sort(quick)
	slices.Sort(all)
	if len(quick) != 3 || !slices.Equal(quick, all) {
		t.Errorf("found %v, and the full search %v", quick, all)
	}
	if found := QuickDescendantsOfChild(os.Getppid(), pid); found != nil {
		t.Errorf("found %v below a process that is the child of another", found)
	}
}
