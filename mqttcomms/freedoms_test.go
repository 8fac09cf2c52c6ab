package mqttcomms

import (
	"io"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"golang.org/x/net/websocket"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// hastyConn lets each write deadline pass as soon as one write has used it.
type hastyConn struct {
	net.Conn
	limited bool
}

func (c *hastyConn) SetWriteDeadline(at time.Time) error {
	c.limited = !at.IsZero()
	return c.Conn.SetWriteDeadline(at)
}

func (c *hastyConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if c.limited {
		_ = c.Conn.SetWriteDeadline(time.Unix(1, 0))
	}
	return n, err
}

// A proxy pings an idle connection, long after its last write (RFC 6455 §5.5.2).
func TestWebSocketOutlivesAPing(t *testing.T) {
	server := httptest.NewServer(websocket.Handler(func(peer *websocket.Conn) {
		_, _ = io.ReadFull(peer, make([]byte, 2))
		peer.PayloadType = websocket.PingFrame
		_, _ = peer.Write([]byte("ping"))
		peer.PayloadType = websocket.BinaryFrame
		_, _ = peer.Write([]byte{packets.PINGRESP << 4, 0})
		_, _ = io.Copy(io.Discard, peer)
	}))
	defer server.Close()
	b, err := parseBroker("ws://" + server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	raw, err := net.Dial("tcp", b.address)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	frames, err := upgrade(t.Context(), &hastyConn{Conn: raw}, b.web)
	if err != nil {
		t.Fatal(err)
	}
	c := newConn(frames)
	if _, err := c.Write([]byte{packets.PINGREQ << 4, 0}); err != nil {
		t.Fatal(err)
	}
	if _, err := packets.ReadPacket(c); err != nil {
		t.Errorf("after the ping: %v", err)
	}
}

// loseFirstMessages is a broker that drops the first message of each topic, as it may at QoS 0.
func loseFirstMessages(c net.Conn) {
	seen := map[string]bool{}
	none := &packets.Properties{}
	for {
		packet, err := packets.ReadPacket(c)
		if err != nil {
			return
		}
		switch p := packet.Content.(type) {
		case *packets.Connect:
			_, _ = (&packets.Connack{Properties: none}).WriteTo(c)
		case *packets.Subscribe:
			_, _ = (&packets.Suback{PacketID: p.PacketID, Reasons: make([]byte, len(p.Subscriptions)), Properties: none}).WriteTo(c)
		case *packets.Publish:
			_, _ = (&packets.Puback{PacketID: p.PacketID, Properties: none}).WriteTo(c)
			if seen[p.Topic] {
				_, _ = (&packets.Publish{Topic: p.Topic, Properties: none}).WriteTo(c)
			}
			seen[p.Topic] = true
		}
	}
}

func TestLostEchoIsNoRefusal(t *testing.T) {
	testenv.Slow(t)
	access := Access{Brokers: []string{"mqtt://" + listen(t, loseFirstMessages)}}
	if x := Examine(t.Context(), access, "default")[0]; x.Fault != NoFault {
		t.Errorf("%+v", x)
	}
}
