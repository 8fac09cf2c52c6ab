package systemd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/test/clustertest"
)

// The deadlines allow for a machine that runs other tests at the same time.
const (
	bootTime    = 60 * time.Second
	settleTime  = 60 * time.Second
	commandTime = 60 * time.Second
)

// socket is the socket of the packaged agent.
const socket = "/run/edgeraft/edgeraft.sock"

// Machine is one device: a container with its own systemd.
type Machine struct {
	T       testing.TB
	Number  int
	Dir     string // has the changes to the root file system
	Command lab.Command
	Proc    *lab.Process
	PID     int // the process ID of its systemd, outside the container
}

// boot starts machine i on device i of the network. All machines share the root file system. Each
// machine stores its changes separately.
func boot(t testing.TB, net *lab.Network, root string, i int) *Machine {
	t.Helper()
	m := newMachine(t, net, root, i)
	m.powerOn()
	return m
}

// newMachine returns a machine that is off. Further arguments of its command go to systemd-nspawn.
func newMachine(t testing.TB, net *lab.Network, root string, i int) *Machine {
	t.Helper()
	m := &Machine{T: t, Number: i, Dir: t.TempDir()}
	for _, sub := range []string{"upper/etc", "work", "merged"} {
		if err := os.MkdirAll(filepath.Join(m.Dir, sub), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(m.Dir, "upper/etc/hostname"), []byte(m.Name()+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	// The mount is in a private namespace, so it disappears with the container. The control group
	// is private too. Otherwise systemd would kill the services of other machines. The empty
	// control group stays until the next reboot.
	const script = `for top in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
			if [ -e $top/cgroup.procs ]; then mkdir -p "$top/$2" && echo $$ >"$top/$2/cgroup.procs" || exit 1; fi
		done
		if [ -e "$1/read-only" ]; then # as on Bullseye, the upper layer is not visible
			mkdir -p "$1/memory" && mount -t tmpfs memory "$1/memory" && mkdir "$1/memory/upper" "$1/memory/work" &&
			mount -t overlay overlay -o "lowerdir=$1/upper:$0,upperdir=$1/memory/upper,workdir=$1/memory/work" "$1/merged" && umount -l "$1/memory"
		else
			mount -t overlay overlay -o "lowerdir=$0,upperdir=$1/upper,workdir=$1/work" "$1/merged"
		fi &&
		dir=$1 name=$2 netns=$3 && shift 3 &&
		exec systemd-nspawn "$@" --quiet --directory "$dir/merged" --boot --register=no --keep-unit --capability=CAP_NET_ADMIN --machine "$name" --network-namespace-path "$netns" systemd.show_status=error </dev/null`
	m.Command = lab.Command{Name: "the container of " + m.Name(), Args: []string{
		"unshare", "--mount", "--propagation", "private", "sh", "-c", script, root, m.Dir,
		net.Namespace(i), "/run/netns/" + net.Namespace(i),
	}}
	t.Cleanup(m.tell)
	return m
}

func (m *Machine) powerOn() {
	m.T.Helper()
	m.start()
	m.awaitUp()
}

// start begins to boot the machine.
func (m *Machine) start() {
	m.T.Helper()
	m.Proc = lab.Start(m.T, m.Command)
	// This cleanup must run before that of lab.Start. A container whose systemd-nspawn is killed shuts
	// down in its own time.
	m.T.Cleanup(m.Kill)
}

// powerOff shuts the machine down cleanly.
func (m *Machine) powerOff() {
	m.T.Helper()
	_, _ = m.try("systemctl", "poweroff") // the machine may shut down before the command returns
	if err := m.Proc.Wait(bootTime); err != nil {
		m.T.Errorf("shutting down %s: %v", m.Name(), err)
	}
}

func (m *Machine) Name() string { return clustertest.Name(m.Number) }

// These methods implement clustertest.Device and clustertest.Console.

func (m *Machine) String() string                 { return m.Name() }
func (m *Machine) AskStatus() (api.Status, error) { return m.Status() }
func (m *Machine) Edgeraft(stdin string, args ...string) (string, error) {
	return m.tryWith(strings.NewReader(stdin), append([]string{"edgeraft"}, args...)...)
}

// awaitUp waits until systemd has started all units.
func (m *Machine) awaitUp() {
	m.T.Helper()
	lab.Eventually(m.T, m.Name()+" is up", bootTime, func() error {
		if err := m.findSystemd(); err != nil {
			return err
		}
		// The state is degraded if a Debian unit cannot work in a container.
		state, err := m.try("systemctl", "is-system-running")
		if state != "running" && state != "degraded" {
			return fmt.Errorf("systemd is %q (%w)", state, err)
		}
		return nil
	})
}

// findSystemd notes the first process of a machine that boots.
func (m *Machine) findSystemd() error {
	if !m.Proc.Running() {
		return errors.New("the container ended: " + m.Proc.Log())
	}
	pids, err := children(m.Proc.PID())
	if err != nil || len(pids) == 0 {
		return fmt.Errorf("no systemd in it yet: %w", err)
	}
	m.PID = pids[0]
	return nil
}

// tell logs the journal of the services if the test failed. The machine is off by then, so it reads the files.
func (m *Machine) tell() {
	if !m.T.Failed() {
		return
	}
	out, err := exec.Command("journalctl", "--directory", filepath.Join(m.Dir, "upper/var/log/journal"), "--no-hostname", "--output", "short-precise",
		"--unit", "edgeraft", "--unit", "coordinator", "--unit", "edgeraft-service@*", "--lines", "60").CombinedOutput()
	m.T.Logf("-- the services on %s logged (%v):\n%s", m.Name(), err, out)
}

// children returns the child processes of a process.
func children(pid int) ([]int, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return nil, err
	}
	var out []int
	for _, word := range strings.Fields(string(text)) {
		child, err := strconv.Atoi(word)
		if err != nil {
			return nil, err
		}
		out = append(out, child)
	}
	return out, nil
}

// Kill ends the container at once. The end of its first process also ends all others.
func (m *Machine) Kill() {
	pids, _ := children(m.Proc.PID()) // the process may have ended
	for _, pid := range pids {
		if p, err := os.FindProcess(pid); err == nil {
			_ = p.Kill()
		}
	}
	// systemd-nspawn ends after the last process. Until then one may still write to the machine's folder.
	for end := time.Now().Add(bootTime); len(pids) > 0 && m.Proc.Running() && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	m.Proc.Kill()
}

// Inside prepares a command that runs as root in the container.
func (m *Machine) Inside(ctx context.Context, args ...string) *exec.Cmd {
	enter := []string{"--target", strconv.Itoa(m.PID), "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup", "--root", "--wd",
		"env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LC_ALL=C", "SYSTEMD_PAGER="}
	return exec.CommandContext(ctx, "nsenter", append(enter, args...)...)
}

// try runs a command in the container and returns its standard output.
func (m *Machine) try(args ...string) (string, error) { return m.tryWith(nil, args...) }

// tryWith is try with a standard input.
func (m *Machine) tryWith(stdin io.Reader, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	cmd := m.Inside(ctx, args...)
	var stdout, stderr bytes.Buffer
	cmd.Stdin = stdin
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s on %s: %w: %s", strings.Join(args, " "), m.Name(), err, stderr.String())
	}
	return strings.TrimSpace(stdout.String()), err
}

// must is try for a command that has to succeed.
func (m *Machine) must(args ...string) string {
	m.T.Helper()
	out, err := m.try(args...)
	if err != nil {
		m.T.Fatal(err)
	}
	return out
}

// Write creates a file in the container.
func (m *Machine) Write(path, text string) {
	m.T.Helper()
	cmd := m.Inside(context.Background(), "sh", "-c", `mkdir -p "$(dirname "$0")" && cat >"$0"`, path)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.T.Fatalf("write %s on %s: %v: %s", path, m.Name(), err, out)
	}
}

// path returns the path of a container's file for the test process.
func (m *Machine) path(name string) string { return fmt.Sprintf("/proc/%d/root%s", m.PID, name) }

// Client returns a client of the agent's socket.
func (m *Machine) Client() *client.Client { return client.New(m.path(socket)) }

// Status returns the status of the agent.
func (m *Machine) Status() (api.Status, error) {
	c := m.Client()
	defer c.Close()
	return clustertest.Status(c, 5*time.Second)
}

// property returns a property of the service from `systemctl show`.
func (m *Machine) property(name string) string {
	m.T.Helper()
	return m.must("systemctl", "show", "--value", "--property", name, "edgeraft")
}

// AwaitMembers waits until all machines know the given number of voters and a leader.
func AwaitMembers(t testing.TB, voters int, on []*Machine) {
	t.Helper()
	clustertest.AwaitMembers(t, settleTime, on, clustertest.Want{Voters: voters, Healthy: true})
}

// leader waits until all machines agree on a leader, and returns it.
func leader(t testing.TB, machines []*Machine) *Machine {
	t.Helper()
	return clustertest.AwaitLeader(t, settleTime, machines)
}

func Without(machines []*Machine, not *Machine) []*Machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m *Machine) bool { return m == not })
}

// Put copies a file from the test machine into the container.
func (m *Machine) Put(file, path string) {
	m.T.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		m.T.Fatal(err)
	}
	m.Write(path, string(data))
}

func (m *Machine) InstallPackage(file string) {
	m.T.Helper()
	m.Put(file, "/root/edgeraft.deb")
	m.must("dpkg", "--install", "--force-confold", "/root/edgeraft.deb") // a downgrade asks about edgeraft.toml
}
