package mqttcomms

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/url"
	"strings"

	"golang.org/x/net/websocket"
)

// usualPath is the path of a WebSocket URL without one. EMQX and HiveMQ demand it, and Mosquitto takes any.
const usualPath = "/mqtt"

// maxHandshake is the size of a web server's answer to the handshake, in bytes.
const maxHandshake = 64 << 10

var errNoWebSocket = errors.New("the server does not speak MQTT over WebSocket there; check the port and the path")

// webSocket carries the bytes of MQTT in binary frames (MQTT 5 §6).
type webSocket struct {
	net.Conn // TCP or TLS; closing it directly cannot block behind a write
	frames   *websocket.Conn
}

func (w webSocket) Read(p []byte) (int, error) { return w.frames.Read(p) }

func (w webSocket) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	return w.frames.Write(p)
}

// upgrade makes a WebSocket of a connection. It closes the connection after an error.
func upgrade(ctx context.Context, raw net.Conn, location *url.URL) (_ net.Conn, err error) {
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer func() {
		if !stop() {
			err = fmt.Errorf("no answer to the WebSocket handshake: %w", ctx.Err())
		}
		if err != nil {
			raw.Close()
		}
	}()
	answer := &handshakeConn{Conn: raw, in: io.LimitedReader{R: raw, N: maxHandshake}}
	origin := &url.URL{Scheme: strings.Replace(location.Scheme, "ws", "http", 1), Host: location.Host}
	frames, err := websocket.NewClient(&websocket.Config{
		Location: location, Origin: origin, Protocol: []string{"mqtt"}, Version: websocket.ProtocolVersionHybi13,
	}, answer)
	if errors.Is(err, websocket.ErrBadStatus) {
		return nil, fmt.Errorf("%w (it answers %.60q)", errNoWebSocket, answer.status)
	} else if err != nil {
		return nil, fmt.Errorf("%w (%.100q)", errNoWebSocket, err.Error())
	}
	answer.in.N = math.MaxInt64
	frames.PayloadType = websocket.BinaryFrame
	return webSocket{raw, frames}, nil
}

// handshakeConn limits the answer of a web server, and keeps its status line, which the library drops.
type handshakeConn struct {
	net.Conn
	in     io.LimitedReader
	status string
}

func (c *handshakeConn) Read(p []byte) (int, error) {
	first := c.in.N == maxHandshake
	n, err := c.in.Read(p)
	if first {
		_, line, _ := bufio.ScanLines(p[:n], true) // never fails
		c.status = string(line)
	}
	return n, err
}
