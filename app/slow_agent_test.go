package app

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/envelope"
)

// busyNode outlasts every deadline, like an agent whose loop encodes a large state.
type busyNode struct{ Node }

func (busyNode) work() { <-time.After(10 * maxCallTimeout) }

func (n busyNode) Backup(context.Context) (backup.Header, []byte, error) {
	n.work()
	return backup.Header{}, make([]byte, backup.MaxDataBytes+1), nil
}

func (n busyNode) Barrier(context.Context) error {
	n.work()
	return nil
}

func (n busyNode) Status(ctx context.Context) (api.Status, error) {
	n.work()
	return n.Node.Status(ctx)
}

func (n busyNode) Propose(ctx context.Context, command []byte) (envelope.Result, error) {
	n.work()
	return n.Node.Propose(ctx, command)
}

func expectAnswer(t *testing.T, conn net.Conn, call string, status int) {
	t.Helper()
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Errorf("%s: %v", call, err)
		return
	}
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != status {
		t.Errorf("%s: %s, %q, %v; want %d", call, answer.Status, body, err, status)
	}
}

func TestSlowAgentStillAnswers(t *testing.T) {
	for call, status := range map[string]int{
		"GET /v1/backup": http.StatusInsufficientStorage,
		"GET /v1/kv/a":   http.StatusNotFound,
		"PUT /v1/kv/a":   http.StatusOK,
		"GET /v1/status": http.StatusServiceUnavailable,
		"GET /metrics":   http.StatusServiceUnavailable,
	} {
		inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
			synctest.Wait() // for the tasks of the server, which read Node
			s.Node = busyNode{s.Node}
			fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: x\r\n\r\n", call)
			expectAnswer(t, conn, call, status)
		})
	}
}

// A client that cannot send its body reports the broken pipe, and not the refusal.
func TestWaitForRoomLeavesTimeForTheBody(t *testing.T) {
	inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
		s.main.bodies.tryTake(caller{}, maxBodyBytes)
		fmt.Fprint(conn, "PUT /v1/kv/a?timeout=30s HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\n")
		expectAnswer(t, conn, "a write without room", http.StatusTooManyRequests)
		if _, err := io.WriteString(conn, "x"); err != nil {
			t.Errorf("send the body: %v", err)
		}
	})
}

// slowRestoreNode reads on after the end of a backup, as the converter does with a small one, and commits slowly.
type slowRestoreNode struct{ Node }

func (slowRestoreNode) ConvertBackup(file io.Reader) (io.Reader, error) {
	seen, err := io.ReadAll(file)
	return io.MultiReader(bytes.NewReader(seen), file), err
}

func (n slowRestoreNode) Propose(ctx context.Context, command []byte) (envelope.Result, error) {
	select {
	case <-time.After(2 * bodyTimeout):
		return n.Node.Propose(ctx, command)
	case <-ctx.Done():
		return envelope.Result{}, ctx.Err()
	}
}

func TestRestoreOutlastsTheDeadlineOfItsBody(t *testing.T) {
	source := serve(t, limits{}, historyBytes)
	source.fill(1)
	file := source.backup(client.BackupOptions{})
	inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
		synctest.Wait() // for the tasks of the server, which read Node
		s.Node = slowRestoreNode{s.Node}
		fmt.Fprintf(conn, "POST /v1/restore?timeout=60s HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", len(file), file)
		expectAnswer(t, conn, "a slow restore", http.StatusOK)
	})
}
