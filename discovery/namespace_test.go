package discovery

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// namespaceVariable is set in the environment of a test that runs in its own network namespace.
const namespaceVariable = "EDGERAFT_TEST_DISCOVERY_NAMESPACE"

// inNamespace runs the calling test in its own network namespace, where the test may change the
// interfaces and receives no foreign mDNS packets. Outside of the namespace, inNamespace runs the
// test again in a new process, reports its failure, and returns false. Inside it returns true. It
// does not need root if the kernel allows user namespaces.
func inNamespace(t *testing.T) bool {
	t.Helper()
	if os.Getenv(namespaceVariable) != "" {
		return true
	}
	t.Parallel()
	testenv.Command(t, "ip", "iproute2")
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), namespaceVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}}
	}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		testenv.Skip(t, "no network namespace: %v", err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("in the namespace: %v\n%s", err, out.String())
	}
	return false
}

// ip runs the command ip. It splits each argument into words.
func ip(t *testing.T, args ...string) {
	t.Helper()
	words := strings.Fields(strings.Join(args, " "))
	if out, err := exec.Command("ip", words...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v\n%s", strings.Join(words, " "), err, out)
	}
}

// addLAN creates the interface eth0 with an address. No program listens at its other end, but the
// programs on this host receive each other's multicast packets.
func addLAN(t *testing.T, addr string) {
	t.Helper()
	ip(t, "link add eth0 type veth peer name veth0")
	// Without this setting the kernel adds a link-local address a second later.
	ip(t, "link set eth0 addrgenmode none")
	ip(t, "link set veth0 up")
	ip(t, "addr add dev eth0", addr)
	ip(t, "link set eth0 up")
	// The kernel detects the carrier a little later, and that is a change too.
	eventually(t, "eth0 is running", func() bool {
		i, err := net.InterfaceByName("eth0")
		return err == nil && i.Flags&net.FlagRunning != 0
	})
}

// testTimeout limits the wait for an event that must happen. Only a failing test reaches it.
const testTimeout = time.Minute

// eventually polls until ok returns true.
func eventually(t *testing.T, event string, ok func() bool) {
	t.Helper()
	deadline := time.NewTimer(testTimeout)
	defer deadline.Stop()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-deadline.C:
			t.Fatalf("not within %v: %s", testTimeout, event)
		}
	}
}
