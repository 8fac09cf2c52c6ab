package lab

import (
	"bufio"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"
)

// TokenPort is the port of a Tokens.
const TokenPort = 6638

// DropGone ends the connection to a program that is gone. It outlasts the retransmissions after an outage of
// some 15 s. Data in place of the probes would make the other kernel discard what it still has to send.
var DropGone = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 40}

// KeepAll keeps a connection through any outage of a test.
var KeepAll = net.KeepAliveConfig{Enable: true, Idle: time.Hour}

// Tokens is a TCP server, such as a Zigbee coordinator, to which the copies of a program send their fencing
// token, one on each line.
type Tokens struct {
	mu     sync.Mutex
	newest uint64
	late   int
	open   map[net.Conn]uint64 // with their tokens
}

// SendToken returns a command for bash that sends its token to the Tokens of device i ten times a second.
func (n *Network) SendToken(i int) string {
	return fmt.Sprintf("exec 3<>/dev/tcp/%s/%d; while echo $EDGERAFT_TOKEN >&3; do sleep 0.1; done", n.Addr(i), TokenPort)
}

// ReceiveTokens runs a Tokens on device i until the test ends.
func (n *Network) ReceiveTokens(i int, keepAlive net.KeepAliveConfig) *Tokens {
	n.t.Helper()
	listener, err := n.listen(i, fmt.Sprint(":", TokenPort), keepAlive)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = listener.Close() })
	tokens := &Tokens{open: map[net.Conn]uint64{}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go tokens.read(conn)
		}
	}()
	return tokens
}

// Listen opens a TCP port of device i for this process, until the test ends.
func (n *Network) Listen(i int, address string) net.Listener {
	n.t.Helper()
	l, err := n.listen(i, address, net.KeepAliveConfig{})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { l.Close() })
	return l
}

func (n *Network) listen(i int, address string, keepAlive net.KeepAliveConfig) (net.Listener, error) {
	return inNamespace(n, i, func() (net.Listener, error) {
		return (&net.ListenConfig{KeepAliveConfig: keepAlive}).Listen(n.t.Context(), "tcp4", address)
	})
}

func (t *Tokens) read(conn net.Conn) {
	defer conn.Close()
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		token, _ := strconv.ParseUint(lines.Text(), 10, 64)
		t.mu.Lock()
		if token < t.newest {
			t.late++
		}
		t.newest = max(t.newest, token)
		t.open[conn] = token
		t.mu.Unlock()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, conn)
}

// Newest returns the highest token that has arrived.
func (t *Tokens) Newest() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.newest
}

// Late returns the number of messages that have arrived after one with a higher token.
func (t *Tokens) Late() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.late
}

// Outdated returns the number of open connections of earlier copies.
func (t *Tokens) Outdated() (count int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, token := range t.open {
		if token < t.newest {
			count++
		}
	}
	return count
}
