package systemd

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// enterMachine takes the place of ssh. Its last two arguments are the host, here a process ID, and the command.
// The command runs as the user pi.
const enterMachine = `#!/bin/sh
shift $(($# - 2))
exec nsenter --target "$1" --mount --pid --net --uts --ipc --cgroup --root --wd \
	env -i --chdir=/home/pi PATH=/usr/bin:/bin HOME=/home/pi setpriv --reuid pi --regid pi --init-groups sh -c "$2"
`

const sudoPassword = "raspberry"

// The playbook of the manual makes a cluster of three fresh machines, and its second run changes nothing.
// Ansible logs in as an ordinary user whose sudo asks for a password.
func TestAnsiblePlaybook(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	lab.NeedCommand(t, "ansible-playbook", "ansible-core")
	deb := BuildPackage(t, "0.8.1")
	root := lab.DebianRoot(t, Oldest, "minbase", slices.Concat(Packages, []string{"python3-apt"})...)
	net := lab.New(t, 3)
	names := []string{"kitchen", "attic", "cellar"}
	var machines []*Machine
	hosts := ""
	for i, name := range names {
		m := boot(t, net, root, i+1)
		m.must("useradd", "--create-home", "--groups", "sudo", "pi")
		m.must("sh", "-c", "echo pi:"+sudoPassword+" | chpasswd")
		if _, err := m.try("runuser", "--user", "pi", "--", "sudo", "--non-interactive", "true"); err == nil {
			t.Fatalf("sudo on %s asks for no password", name)
		}
		machines = append(machines, m)
		hosts += fmt.Sprintf("%s ansible_host=%d ansible_python_interpreter=/usr/bin/python3\n", name, m.PID)
	}
	dir := t.TempDir()
	playbook := (&Site{T: t}).page("ansible/edgeraft.yml")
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
		return machines[0].must("sh", "-ec", "edgeraft invite --for 0 2>/dev/null; pidof edgeraft")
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

// runPlaybook types the command of the manual, and the password if Ansible asks for it.
func runPlaybook(t *testing.T, dir, deb string) string {
	t.Helper()
	args := strings.Fields((&Site{T: t}).Between("start/provisioning.md", "`ansible-playbook ", "`"))
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "FILE", deb)
	}
	cmd := exec.CommandContext(t.Context(), "ansible-playbook", args...)
	cmd.Dir = dir
	// Ansible reads the password from its standard input only if its session has no terminal.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Stdin = strings.NewReader(sudoPassword + "\n")
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "HOME="+dir, "ANSIBLE_NOCOLOR=1",
		"ANSIBLE_SSH_EXECUTABLE="+filepath.Join(dir, "enter"), "ANSIBLE_SSH_TRANSFER_METHOD=piped")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ansible-playbook: %v\n%s", err, out)
	}
	return string(out)
}
