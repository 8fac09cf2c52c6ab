package comms

import (
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// The interface is slower than the sender. The sender waits, and neither a fragment nor a
// small message between the fragments is lost. With a long queue of the interface the send
// buffer of the socket fills up first, and with a short one the queue.
func TestSlowInterface(t *testing.T) {
	for _, queue := range []string{"10mb", "6000"} {
		for name, inFlow := range map[string]bool{"fragments": false, "flow": true} {
			t.Run(queue+" "+name, func(t *testing.T) {
				ownNetwork(t, "tc qdisc add dev lo root tbf rate 4mbit burst 3000 limit "+queue)
				sendThroughASlowInterface(t, inFlow)
			})
		}
	}
}

func sendThroughASlowInterface(t *testing.T, inFlow bool) {
	a, b, c := listen(t, alice), listen(t, bob), listen(t, carol)
	introduce(t, a, b)
	introduce(t, a, c)
	c.Send(note(carol, alice, 0)) // gives alice the address of carol
	receive(t, a)
	if inFlow {
		awaitFlow(t, a, b)
	}
	bulk := large(alice, bob, 240_000, 1)
	a.Send(bulk)
	const notes = 50
	for i := range notes {
		a.Send(note(alice, carol, uint64(i)))
	}
	seen := map[uint64]bool{}
	for len(seen) < notes {
		seen[receive(t, c).Body.(raft.ReadRequest).Seq] = true
	}
	wantSame(t, receive(t, b), bulk)
	dropped := a.Stats().Dropped
	delete(dropped, "late_echo") // from a probe that also waited
	if len(dropped) > 0 {
		t.Errorf("the sender dropped %v", dropped)
	}
}

// ownNetwork gives the thread of the test its own network with a loopback interface, and runs
// the commands there.
func ownNetwork(t testing.TB, commands ...string) {
	t.Helper()
	testenv.Root(t)
	runtime.LockOSThread() // never unlocked: the thread ends with the goroutine of the test
	if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
		t.Fatal(err)
	}
	for _, c := range append([]string{"ip link set lo up"}, commands...) {
		words := strings.Fields(c)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", c, err, out)
		}
	}
}
