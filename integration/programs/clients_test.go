package programs

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// maxWaitingBytes is the largest memory of the agent for one waiting client.
const maxWaitingBytes = 64 << 10

// A thousand clients wait at the same time on a device without a leader. The agent limits their
// memory and not their number. It answers all of them when a leader is elected.
func TestThousandWaitingClients(t *testing.T) {
	t.Parallel()
	const clients = 1000
	net := lab.New(t, 3)
	c := &harness.Cluster{T: t, Net: net, Agents: []*harness.Agent{harness.NewAgent(t, net, 1), harness.NewAgent(t, net, 2), harness.NewAgent(t, net, 3)}}
	c.Form()
	one, others := c.Agents[0], c.Agents[1:]
	one.Must("put", "door", "open")
	for _, a := range others {
		a.Proc.Kill()
	}
	lab.Eventually(t, "device-1 knows no leader", 30*time.Second*harness.Slowness, func() error {
		if st, err := one.Status(); err != nil || st.Cluster.Leader != "" {
			return fmt.Errorf("it follows %q, %w", st.Cluster.Leader, err)
		}
		return nil
	})
	peak := func() int64 { return lab.Numbers(t, fmt.Sprintf("/proc/%d/status", one.Proc.PID()))["VmHWM"][0] << 10 }
	before := peak()
	waiting := make([]*waitingClient, clients)
	ended := make(chan error, clients)
	for i := range waiting {
		request := []string{
			"GET /v1/kv/door?timeout=60s HTTP/1.1\r\nHost: x\r\n\r\n",
			fmt.Sprintf("PUT /v1/kv/lamps/%d?timeout=60s HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\non", i),
			"GET /v1/watch?prefix=lamps/&current=true HTTP/1.1\r\nHost: x\r\n\r\n",
		}[i%3]
		waiting[i] = dialWaiting(t, one, request)
	}
	lab.Eventually(t, "the agent has read all requests", 30*time.Second*harness.Slowness, func() error {
		for i, w := range waiting {
			if err := w.taken(); err != nil {
				return fmt.Errorf("client %d: %w", i, err)
			}
		}
		return nil
	})
	if _, err := one.Status(); err != nil {
		t.Errorf("the status while %d clients wait: %v", clients, err)
	}
	each := (peak() - before) / clients
	t.Logf("each of %d waiting clients takes %d KiB of the agent's memory", clients, each>>10)
	if each > maxWaitingBytes {
		t.Errorf("a waiting client may take %d KiB", maxWaitingBytes>>10)
	}
	for _, w := range waiting {
		go func() { ended <- w.finish() }()
	}
	for _, a := range others {
		a.Start()
	}
	for range waiting {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// waitingClient is a client that has sent its request.
type waitingClient struct {
	conn    *net.UnixConn
	request string
}

func dialWaiting(t *testing.T, a *harness.Agent, request string) *waitingClient {
	t.Helper()
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: filepath.Join(a.Dir, "s"), Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if _, err := io.WriteString(conn, request); err != nil {
		t.Fatal(err)
	}
	return &waitingClient{conn, request}
}

// taken returns an error until the agent has read the request.
func (w *waitingClient) taken() error {
	raw, err := w.conn.SyscallConn()
	if err != nil {
		return err
	}
	unread := 0
	controlErr := raw.Control(func(fd uintptr) { unread, err = unix.IoctlGetInt(int(fd), unix.TIOCOUTQ) })
	if err == nil && unread > 0 {
		err = fmt.Errorf("%d bytes are not read yet", unread)
	}
	return errors.Join(controlErr, err)
}

// finish reads the answer, or the first event of a watch. If no leader is elected before the
// timeout, finish repeats the request, because an election may take longer on a busy machine.
func (w *waitingClient) finish() error {
	for answers := bufio.NewReader(w.conn); ; {
		answer, err := http.ReadResponse(answers, nil)
		if err != nil {
			return err
		}
		if answer.StatusCode == http.StatusOK && strings.Contains(w.request, "/v1/watch") {
			_, err := bufio.NewReader(answer.Body).ReadString('\n')
			return err
		}
		body, err := io.ReadAll(answer.Body)
		switch {
		case err != nil:
			return err
		case answer.StatusCode == http.StatusOK:
			return nil
		case answer.StatusCode != http.StatusServiceUnavailable && answer.StatusCode != http.StatusGatewayTimeout:
			return fmt.Errorf("%.40q: %s: %s", w.request, answer.Status, body)
		}
		if _, err := io.WriteString(w.conn, w.request); err != nil {
			return err
		}
	}
}
