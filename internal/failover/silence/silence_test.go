package silence

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/client/held"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	hour = 3600_000
	// neverComes ends the wait for a packet, so that a fault fails its test instead of blocking all of them.
	neverComes = time.Minute
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newGroup makes a control group that ends with the test.
func newGroup(t *testing.T) string {
	testenv.Root(t)
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err := os.Stat(filepath.Join(root, "cgroup.controllers")); err != nil {
			continue
		}
		dir, err := os.MkdirTemp(root, "edgeraft-test")
		must(t, err)
		t.Cleanup(func() { _ = os.Remove(dir) })
		return dir
	}
	testenv.Skip(t, "this machine has no cgroup v2")
	return ""
}

// shell prepares a script that runs in a control group, with the host and the port of an address as $0 and $1.
func shell(t *testing.T, group string, to net.Addr, script string) *exec.Cmd {
	host, port, err := net.SplitHostPort(to.String())
	must(t, err)
	if group != "" {
		script = "echo $$ >" + group + "/cgroup.procs; " + script
	}
	return exec.CommandContext(t.Context(), "bash", "-c", script, host, port)
}

func listen(t *testing.T, host string) net.Listener {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	must(t, listener.(*net.TCPListener).SetDeadline(time.Now().Add(neverComes)))
	return listener
}

func accept(t *testing.T, listener net.Listener) net.Conn {
	peer, err := listener.Accept()
	must(t, err)
	t.Cleanup(func() { _ = peer.Close() })
	must(t, peer.SetDeadline(time.Now().Add(neverComes)))
	return peer
}

func awaitByte(t *testing.T, peer net.Conn) {
	t.Helper()
	_, err := peer.Read(make([]byte, 1))
	must(t, err)
}

// connected starts a program that has one TCP connection, and returns the other end.
func connected(t *testing.T, group, host string) (*exec.Cmd, net.Conn) {
	listener := listen(t, host)
	program := shell(t, group, listener.Addr(), "exec 3<>/dev/tcp/$0/$1; echo >&3; read line <&3")
	must(t, program.Start())
	peer := accept(t, listener)
	awaitByte(t, peer)
	return program, peer
}

func mark(t *testing.T, program *exec.Cmd) {
	must(t, ResetAtClose(func() []int { return []int{program.Process.Pid} }, time.Hour))
}

func killed(t *testing.T, program *exec.Cmd, peer net.Conn) error {
	must(t, program.Process.Kill())
	_ = program.Wait()
	_, err := peer.Read(make([]byte, 1))
	return err
}

func TestKilledProgramResetsItsConnections(t *testing.T) {
	must(t, CheckResets())
	program, peer := connected(t, "", "127.0.0.1")
	if err := killed(t, program, peer); !errors.Is(err, io.EOF) {
		t.Errorf("without the mark, the peer reads %v", err)
	}
	program, peer = connected(t, "", "127.0.0.1")
	mark(t, program)
	if err := killed(t, program, peer); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("with the mark, the peer reads %v", err)
	}
}

// Whoever has started the wrapper may have given it a connection.
func TestInheritedConnectionIsLeftAlone(t *testing.T) {
	first, peer := connected(t, "", "127.0.0.1")
	file, err := peer.(*net.TCPConn).File()
	must(t, err)
	defer file.Close()
	program := exec.CommandContext(t.Context(), "sleep", "1000")
	program.Stdout = file
	must(t, program.Start())
	mark(t, program)
	if linger, err := unix.GetsockoptLinger(int(file.Fd()), unix.SOL_SOCKET, unix.SO_LINGER); err != nil || linger.Onoff != 0 {
		t.Errorf("%+v, %v", linger, err)
	}
	must(t, errors.Join(program.Process.Kill(), first.Process.Kill()))
	_ = errors.Join(program.Wait(), first.Wait())
}

func TestGatePassesPacketsUntilItsDeadline(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1"} {
		group := newGroup(t)
		peer, err := net.ListenPacket("udp", net.JoinHostPort(host, "0"))
		must(t, err)
		defer peer.Close()
		gate, err := OpenGate(group)
		must(t, err)
		sends := func(want bool, when string) {
			t.Helper()
			if err := shell(t, group, peer.LocalAddr(), "echo hello >/dev/udp/$0/$1").Run(); (err == nil) != want {
				t.Errorf("%s, %s: the result of a send is %v", host, when, err)
			}
		}
		sends(false, "at first")
		must(t, gate.PassUntil(held.Now()+hour))
		sends(true, "before the deadline")
		must(t, gate.PassUntil(held.Now()))
		gate.Close()
		sends(false, "after the deadline and the end of the supervisor")

		gate, err = OpenGate(group)
		must(t, err)
		must(t, gate.PassUntil(held.Now()+hour))
		sends(true, "with the next supervisor")
		must(t, errors.Join(gate.PassUntil(0), gate.Detach()))
		gate.Close()
		sends(true, "without the gate")
	}
}

func TestCheckGateTellsWhatIsAttached(t *testing.T) {
	group := newGroup(t)
	if err := CheckGate(group); !errors.Is(err, errNoGate) {
		t.Errorf("a new group: %v", err)
	}
	gate, err := OpenGate(group)
	must(t, err)
	defer gate.Close()
	must(t, CheckGate(group))
}

func TestGateCoversAnotherGroup(t *testing.T) {
	group, other := newGroup(t), newGroup(t)
	peer, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	defer peer.Close()
	gate, err := OpenGate(group)
	must(t, err)
	defer gate.Close()
	must(t, errors.Join(gate.Cover(other), gate.Cover(other)))
	for until, passes := range map[raft.Time]bool{0: false, held.Now() + hour: true} {
		must(t, gate.PassUntil(until))
		if err := shell(t, other, peer.LocalAddr(), "echo hello >/dev/udp/$0/$1").Run(); (err == nil) != passes {
			t.Errorf("until %d: the result of a send is %v", until, err)
		}
	}
}

func TestShutGatePassesResets(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1"} {
		group := newGroup(t)
		gate, err := OpenGate(group)
		must(t, err)
		defer gate.Close()
		must(t, gate.PassUntil(held.Now()+hour))
		program, peer := connected(t, group, host)
		must(t, gate.PassUntil(0))
		mark(t, program)
		if err := killed(t, program, peer); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s: the peer reads %v", host, err)
		}
	}
}

func TestGateNeedsCgroupV2(t *testing.T) {
	if gate, err := OpenGate(t.TempDir()); err == nil || gate.PassUntil(hour) != nil {
		t.Errorf("%v, %v", gate, err)
	}
}
