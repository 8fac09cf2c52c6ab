package systemd

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// TestCopiesOfACard types the steps for an image in docs/start/provisioning.md on one machine, and boots three copies of its root.
// The test only watches the copies.
func TestCopiesOfACard(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	deb := BuildPackage(t, "0.0.1")
	net := lab.New(t, 4)
	root := debianRoot(t, Oldest)
	original := boot(t, net, root, 4)
	original.must("useradd", "--create-home", "--shell", "/bin/sh", "pi")
	original.Write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
	original.InstallPackage(deb)
	original.must("test", "-e", "/var/lib/edgeraft/identity")
	manual := &Site{T: t}
	for line := range strings.Lines(manual.Between("start/provisioning.md", "```\n", "```")) {
		original.asPi(line)
	}
	original.powerOff()

	var copies []*Machine
	for i := range 3 {
		m := newMachine(t, net, root, i+1)
		if out, err := exec.Command("cp", "-a", filepath.Join(original.Dir, "upper"), m.Dir).CombinedOutput(); err != nil {
			t.Fatalf("copy the card: %v: %s", err, out)
		}
		m.start()
		copies = append(copies, m)
	}
	for _, m := range copies {
		m.awaitUp()
	}
	AwaitMembers(t, 3, copies)
	t.Log(copies[0].must("edgeraft", "status"))
}
