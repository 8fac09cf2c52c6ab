package proctree

import (
	"os"
	"os/exec"
	"slices"
	"testing"
)

func TestDescendants(t *testing.T) {
	// The parentheses and the space are in the name of the program (proc_pid_stat(5)).
	name := t.TempDir() + "/a) S 1 ("
	shell, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(shell, name); err != nil {
		t.Fatal(err)
	}
	parent := exec.Command(name, "-c", "sleep 1000 & echo $!; wait")
	out, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	var b [1]byte
	if _, err := out.Read(b[:]); err != nil { // now the child runs
		t.Fatal(err)
	}
	found := Descendants(os.Getpid())
	if !slices.Contains(Children(os.Getpid()), parent.Process.Pid) || !slices.Contains(found, parent.Process.Pid) || len(found) != 2 {
		t.Errorf("the descendants are %d, without the child %d or its own child", found, parent.Process.Pid)
	}
	AdoptOrphans()
	KillDescendants(t.Context())
	if found := Descendants(os.Getpid()); len(found) != 0 {
		t.Errorf("the descendants %d still run", found)
	}
}
