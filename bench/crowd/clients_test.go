package crowd

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	watchTarget = "/v1/watch?current=true&prefix=" + watched
	// pause is the time between two looks at a connection or at the agent.
	pause = 100 * time.Millisecond
)

// call sends a request on a connection of its own, and closes that when use returns or ctx ends.
func call(ctx context.Context, socket, target string, use func(*net.UnixConn) error) error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: edgeraft\r\nConnection: close\r\n\r\n", target); err != nil {
		return err
	}
	return use(conn)
}

// get passes the body of a successful answer to read.
func get(ctx context.Context, socket, target string, read func(io.Reader) error) error {
	return call(ctx, socket, target, func(conn *net.UnixConn) error {
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return err
		}
		if answer.StatusCode != http.StatusOK {
			text, _ := io.ReadAll(answer.Body) // the status alone is an answer, too
			return fmt.Errorf("%s: %s", answer.Status, bytes.TrimSpace(text))
		}
		return read(answer.Body)
	})
}

// readWatch calls gotKeys when all keys have come, and reads on until the stream ends. It parses no JSON, so
// that the measurement describes the agent and not the client.
func readWatch(ctx context.Context, socket string, gotKeys func()) error {
	return get(ctx, socket, watchTarget, func(body io.Reader) error {
		lines := bufio.NewReaderSize(body, 64<<10)
		var last []byte
		for n := 0; ; n++ {
			line, err := lines.ReadSlice('\n')
			if err != nil {
				return fmt.Errorf("%w after %d lines; the last was: %s", err, n, bytes.TrimSpace(last))
			}
			last = append(last[:0], line...)
			if n != keys {
				continue
			}
			if !bytes.Contains(line, []byte(`"kind":"current"`)) {
				return fmt.Errorf("the line after the keys is %s", line)
			}
			gotKeys()
		}
	})
}

// stallWatch opens a watch, and returns nil when the agent has closed it. It never reads.
func stallWatch(ctx context.Context, socket string) error {
	return call(ctx, socket, watchTarget, func(conn *net.UnixConn) error {
		raw, err := conn.SyscallConn()
		if err != nil {
			return err
		}
		hangup := []unix.PollFd{{Events: unix.POLLRDHUP}}
		for hangup[0].Revents == 0 {
			clock.Sleep(ctx, pause)
			err := raw.Control(func(fd uintptr) {
				hangup[0].Fd = int32(fd)
				_, _ = unix.Poll(hangup, 0) // after a signal, the next round asks again
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// list gets the keys of the grant.
func list(ctx context.Context, socket string) error {
	return get(ctx, socket, "/v1/kv", func(body io.Reader) error {
		text, err := io.ReadAll(body)
		if err != nil {
			return err
		}
		if n := bytes.Count(text, []byte(`"key":`)); n != 2*grantedKeys {
			return fmt.Errorf("the list has %d keys", n)
		}
		return nil
	})
}
