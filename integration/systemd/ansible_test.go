package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// enterMachine takes the place of ssh. Its last two arguments are the host, here a process ID, and the command.
const enterMachine = `#!/bin/sh
shift $(($# - 2))
exec nsenter --target "$1" --mount --pid --net --uts --ipc --cgroup --root --wd \
	env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root sh -c "$2"
`

// The playbook of the manual makes a cluster of three fresh machines, and its second run changes nothing.
func TestAnsiblePlaybook(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	lab.NeedCommand(t, "ansible-playbook", "ansible-core")
	deb := BuildPackage(t, "0.0.1")
	root := lab.DebianRoot(t, Oldest, "minbase", slices.Concat(Packages, []string{"python3-apt"})...)
	net := lab.New(t, 3)
	names := []string{"kitchen", "attic", "cellar"}
	var machines []*Machine
	hosts := ""
	for i, name := range names {
		m := boot(t, net, root, i+1)
		machines = append(machines, m)
		hosts += fmt.Sprintf("%s ansible_host=%d ansible_python_interpreter=/usr/bin/python3\n", name, m.PID)
	}
	dir := t.TempDir()
	playbook := (&Site{T: t}).Between("start/provisioning.md", "```yaml\n", "```")
	for name, text := range map[string]string{"hosts": hosts, "edgeraft.yml": playbook, "enter": enterMachine} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	runPlaybook(t, dir, deb)
	AwaitMembers(t, 3, machines)
	for i, m := range machines {
		if status, err := m.Status(); err != nil || status.Node.Name != names[i] {
			t.Errorf("%s is called %q: %v", names[i], status.Node.Name, err)
		}
	}
	state := func() string {
		return machines[0].must("sh", "-ec", "edgeraft invite --for 0; edgeraft get edgeraft/open --json | grep -o '\"index\":[0-9]*' | head -1; pidof edgeraft")
	}
	before := state()
	out := runPlaybook(t, dir, deb)
	if unchanged := regexp.MustCompile(`changed=0 +unreachable=0 +failed=0`).FindAllString(out, -1); len(unchanged) != len(names) {
		t.Errorf("the second run reports changes:\n%s", out)
	}
	if after := state(); after != before {
		t.Errorf("the second run changed\n%s\nto\n%s", before, after)
	}
}

func runPlaybook(t *testing.T, dir, deb string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ansible-playbook", "-i", "hosts", "-e", "deb="+deb, "edgeraft.yml")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "HOME="+dir, "ANSIBLE_NOCOLOR=1", "ANSIBLE_PIPELINING=1",
		"ANSIBLE_SSH_EXECUTABLE="+filepath.Join(dir, "enter"), "ANSIBLE_SSH_TRANSFER_METHOD=piped")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ansible-playbook: %v\n%s", err, out)
	}
	return string(out)
}
