package lab

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

const (
	// framesInFlight limits one direction of a delay line, which drops further frames. It is enough for
	// 1 Gbit/s during 100 ms.
	framesInFlight = 10_000
	largestFrame   = 1518
)

// Limit gives the cable of device i this rate in each direction, with a queue of 50 ms.
func (n *Network) Limit(i, megabits int) {
	n.t.Helper()
	NeedCommand(n.t, "tc", "iproute2")
	for namespace, link := range map[string]string{n.Namespace(i): "eth0", n.bridgeSpace(): port(i)} {
		run(n.t, strings.Fields(fmt.Sprintf("tc -n %s qdisc replace dev %s root tbf rate %dmbit burst 32kb latency 50ms", namespace, link, megabits)), "")
	}
}

// Delay puts a delay line between device i and the switch, which loses a percentage of the frames in each
// direction. It works without netem, which small kernels lack. Call it once for a device. Partition and Heal
// take the line out.
func (n *Network) Delay(i int, roundTrip time.Duration, lossPercent float64) {
	n.t.Helper()
	n.AddLine(i, Line{RoundTrip: roundTrip, LossPercent: lossPercent})
}

// AddLine is Delay for any Line.
func (n *Network) AddLine(i int, l Line) {
	n.t.Helper()
	bridge := fmt.Sprintf("far%d", i)
	n.addBridge(bridge)
	near := n.addTap("br0")
	far := n.addTap(bridge)
	ip(n.t, "-n", n.bridgeSpace(), "link set", port(i), "master", bridge)
	var running sync.WaitGroup
	running.Go(func() { delay(near, far, l) })
	running.Go(func() { delay(far, near, l) })
	n.t.Cleanup(func() {
		near.Close()
		far.Close()
		running.Wait()
	})
}

// addTap returns a new port of a bridge. A TAP device has no offloads, so each read returns one finished frame.
func (n *Network) addTap(bridge string) *os.File {
	n.t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		testenv.Skip(n.t, "open /dev/net/tun: %v", err)
	}
	request, err := unix.NewIfreq("labtap%d")
	if err == nil {
		request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		unix.Close(fd)
		n.t.Fatalf("create a TAP device: %v", err)
	}
	name := fmt.Sprintf("tap%d", fd)
	ip(n.t, "link set", request.Name(), "netns", n.bridgeSpace(), "name", name)
	ip(n.t, "-n", n.bridgeSpace(), "link set", name, "txqueuelen", fmt.Sprint(framesInFlight), "master", bridge, "up")
	return os.NewFile(uintptr(fd), name)
}

// delay forwards frames in their order until from is closed.
func delay(from, to *os.File, l Line) {
	type frame struct {
		due   time.Time
		bytes []byte
	}
	line := make(chan frame, framesInFlight)
	go func() {
		defer close(line)
		buffer := make([]byte, largestFrame)
		lost := false
		for {
			size, err := from.Read(buffer)
			if err != nil {
				return
			}
			lost = l.loses(lost)
			if !lost && len(line) < cap(line) {
				line <- frame{time.Now().Add(l.delay()), slices.Clone(buffer[:size])}
			}
		}
	}()
	for f := range line {
		time.Sleep(time.Until(f.due))
		_, _ = to.Write(f.bytes) // a failure is a lost frame
	}
}

// Sent returns a counter of the bytes that device i has sent, with their headers.
func (n *Network) Sent(i int) (bytes int64) {
	n.t.Helper()
	out := run(n.t, []string{"ip", "netns", "exec", n.Namespace(i), "cat", "/sys/class/net/eth0/statistics/tx_bytes"}, "")
	if _, err := fmt.Sscan(out, &bytes); err != nil {
		n.t.Fatalf("read the counter of device %d: %v", i, err)
	}
	return bytes
}

// Tap gives the cable of device i to a virtual machine. It returns the name of the TAP interface that the
// emulator opens in the namespace of that device. The namespace keeps no address.
func (n *Network) Tap(i int) string {
	n.t.Helper()
	ns := n.Namespace(i)
	ip(n.t, "-n", ns, "addr flush dev eth0")
	ip(n.t, "-n", ns, "link add name br0 up type bridge mcast_snooping 0")
	ip(n.t, "-n", ns, "tuntap add dev tap0 mode tap")
	ip(n.t, "-n", ns, "link set tap0 master br0 up")
	ip(n.t, "-n", ns, "link set eth0 master br0")
	return "tap0"
}
