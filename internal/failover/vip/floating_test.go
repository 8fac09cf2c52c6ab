package vip

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// network creates a network namespace for the thread of the test. A neighbour there has the address
// 10.9.0.2.
func network(t *testing.T) {
	t.Helper()
	testenv.Root(t)
	runtime.LockOSThread() // never unlocked: the thread ends with the test's goroutine
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	other := fmt.Sprintf("floating%d", os.Getpid())
	run(t, "ip netns add "+other)
	t.Cleanup(func() { run(t, "ip netns del "+other) })
	run(t, "ip link add eth0 type veth peer name eth0 netns "+other)
	run(t, "ip addr add 10.9.0.1/24 dev eth0")
	run(t, "ip addr add fd09::1/64 dev eth0 nodad")
	run(t, "ip link set eth0 up")
	run(t, "ip -n "+other+" addr add 10.9.0.2/24 dev eth0")
	run(t, "ip -n "+other+" link set eth0 up")
}

func run(t *testing.T, command string) string {
	t.Helper()
	words := strings.Fields(command)
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return string(out)
}

func has(t *testing.T, ip string) bool {
	t.Helper()
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		if strings.HasPrefix(a.String(), ip+"/") {
			return true
		}
	}
	return false
}

func TestFloating(t *testing.T) {
	network(t)
	for text, ip := range map[string]string{"10.9.0.5/24": "10.9.0.5", "fd09::5/64%eth0": "fd09::5"} {
		a, err := Find(text)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(a.Drop(), a.InUse(), a.Hold(time.Minute), a.Hold(time.Minute), a.Announce()); err != nil {
			t.Fatal(err)
		}
		if !has(t, ip) {
			t.Errorf("%s is not here", a)
		}
		if err := errors.Join(a.Drop(), a.Drop()); err != nil {
			t.Fatal(err)
		}
		if has(t, ip) {
			t.Errorf("%s is still here", a)
		}
		// The kernel removes an address without renewals.
		if err := a.Hold(time.Second + 900*time.Millisecond); err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(10 * time.Second); has(t, ip); <-time.After(50 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%s outlives its holder", a)
			}
		}
	}
}

func TestAddressOfAnotherDevice(t *testing.T) {
	network(t)
	a, err := Find("10.9.0.2/24")
	if err != nil {
		t.Fatal(err)
	}
	if err := a.InUse(); !errors.Is(err, ErrInUse) {
		t.Errorf("%v: want %v", err, ErrInUse)
	}
}

func TestFindSaysWhatIsWrong(t *testing.T) {
	network(t)
	for text, want := range map[string]string{
		"10.9.0":               "like 192.168.1.5/24",
		"10.8.0.5":             "in no network of this device",
		"10.9.0.0/24":          "the whole network",
		"10.9.0.255":           "the whole network",
		"10.9.0.1":             "own address",
		"10.9.0.1/24%eth0":     "own address",
		"fd09::1/64":           "own address",
		"224.0.0.1/24":         "like 192.168.1.5/24",
		"192.168.7.5/24":       "in the network 10.9.0.0/24, and not in 192.168.7.0/24: choose another address, or name an interface, like 192.168.7.5/24%eth0",
		"192.168.7.5/24%wlan7": "ip link",
	} {
		if _, err := Find(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q in it", text, err, want)
		}
	}
}
