package programs

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/edgeraft/edgeraft/integration/harness"
)

const (
	laxPort = "1884"
	// maxLaxDelay is the longest random delay of a packet.
	maxLaxDelay = 30 * time.Millisecond
	// unaskedID is the packet ID of the message that nobody has subscribed to. Mosquitto counts from 1.
	unaskedID = math.MaxUint16
)

// freedoms are what MQTT 5 allows a broker, and Mosquitto does not do.
type freedoms struct {
	// listing delays the nth retained message below kv/ after a subscription, from 0. It may be nil.
	listing func(n int) time.Duration
	// onlyQoS0 grants no higher QoS to a subscription (§3.8.4).
	onlyQoS0 bool
	// seed, unless it is 0, drives all of these:
	//   - Packets overtake each other, except those of one topic and QoS, and the PUBACKs (§4.6).
	//   - Retained messages come before or after the SUBACK, and after newer ones of their topic (§3.8.4).
	//   - A PUBACK comes before the message is stored or delivered (§4.3.2).
	//   - Messages at QoS 0 get lost, though never twice in a row on a topic (§4.3.1).
	//   - Overlapping subscriptions get a copy each (§3.3.4).
	//   - A message arrives without a subscription (§4.5).
	//   - The broker sets a Receive Maximum of 1, a Maximum Packet Size and a Server Keep Alive (§3.2.2.3).
	seed uint64
}

// laxProxy makes Mosquitto take freedoms towards the bridge, and counts what the bridge does.
type laxProxy struct {
	mu sync.Mutex
	freedoms
	random *rand.Rand
	seen   laxCounts
}

type laxCounts struct {
	connections int
	listings    int // subscriptions to kv/#
	values      int // publications below kv/house/
	unaskedAcks int
}

// behindProxy makes the agents use a proxy, which takes no freedoms yet. Call it before start.
func (b *bridged) behindProxy() *laxProxy {
	socket := b.broker.Path("socket")
	harness.AppendTo(b.T, b.broker.Path("conf"), "max_queued_messages 5000\nlistener 0 "+socket+"\n")
	for _, a := range b.Agents {
		a.Env = append(a.Env, "EDGERAFT_BRIDGE_BROKER=mqtt://"+b.Net.Addr(b.broker.Number)+":"+laxPort)
	}
	p := &laxProxy{}
	listener := b.Net.Listen(b.broker.Number, ":"+laxPort)
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client, socket)
		}
	}()
	return p
}

// take sets the freedoms, and resets the counts.
func (p *laxProxy) take(f freedoms) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.freedoms = f
	p.random = rand.New(rand.NewPCG(f.seed, 0))
	p.seen = laxCounts{}
}

func (p *laxProxy) counts() laxCounts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen
}

// laxConn is one connection through the proxy, whose lock guards it.
type laxConn struct {
	*laxProxy
	toBroker, toClient *delayLine
	listed             int             // since the last subscription to kv/#
	lost               map[string]bool // the topics whose last message was dropped
}

func (p *laxProxy) serve(client net.Conn, socket string) {
	defer client.Close()
	broker, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	defer broker.Close()
	c := &laxConn{laxProxy: p, toBroker: newDelayLine(broker), toClient: newDelayLine(client), lost: map[string]bool{}}
	go func() {
		defer client.Close()
		c.read(broker, c.fromBroker)
	}()
	c.read(client, c.fromClient)
}

// read passes each packet to handle, parsed and as it came.
func (c *laxConn) read(from net.Conn, handle func(packets.Packet, []byte)) {
	in := bufio.NewReader(from)
	for {
		var raw bytes.Buffer
		packet, err := packets.ReadPacket(io.TeeReader(in, &raw))
		if err != nil {
			return
		}
		c.mu.Lock()
		handle(packet.Content, raw.Bytes())
		c.mu.Unlock()
	}
}

func encodePacket(p packets.Packet) []byte {
	var raw bytes.Buffer
	_, _ = p.WriteTo(&raw) // a buffer takes everything
	return raw.Bytes()
}

func (c *laxConn) delay() time.Duration {
	if c.seed == 0 {
		return 0
	}
	return time.Duration(c.random.Int64N(int64(maxLaxDelay)))
}

// orderOf names the publications that must keep their order.
func (c *laxConn) orderOf(p *packets.Publish) string {
	if c.seed == 0 {
		return ""
	}
	return fmt.Sprint(p.QoS, p.Topic)
}

func (c *laxConn) fromClient(packet packets.Packet, raw []byte) {
	switch p := packet.(type) {
	case *packets.Connect:
		c.seen.connections++
	case *packets.Subscribe:
		if p.Subscriptions[0].Topic == below+"kv/#" {
			c.seen.listings++
			c.listed = 0
		}
		if c.onlyQoS0 {
			p.Subscriptions[0].QoS = 0
			raw = encodePacket(p)
		}
	case *packets.Puback:
		if p.PacketID == unaskedID {
			c.seen.unaskedAcks++
			return
		}
	case *packets.Publish:
		if strings.HasPrefix(p.Topic, below+"kv/house/") {
			c.seen.values++
		}
		if c.seed != 0 && p.QoS > 0 {
			c.toClient.send(encodePacket(&packets.Puback{PacketID: p.PacketID, Properties: &packets.Properties{}}), "PUBACK", c.delay()/10)
		}
		c.toBroker.send(raw, c.orderOf(p), c.delay())
		return
	}
	c.toBroker.send(raw, "", 0)
}

func (c *laxConn) fromBroker(packet packets.Packet, raw []byte) {
	if p, isPublication := packet.(*packets.Publish); isPublication {
		c.deliver(p, raw)
		return
	}
	if c.seed == 0 {
		c.toClient.send(raw, "", 0)
		return
	}
	switch p := packet.(type) {
	case *packets.Connack:
		p.Properties.ReceiveMaximum = new(uint16(1))
		p.Properties.MaximumPacketSize = new(uint32(1024))
		p.Properties.ServerKeepAlive = new(uint16(2))
		c.toClient.send(encodePacket(p), "", 0)
		unasked := &packets.Publish{Topic: "set/house/unasked", Payload: []byte("x"), QoS: 1, PacketID: unaskedID, Properties: &packets.Properties{}}
		c.toClient.send(encodePacket(unasked), "", 0)
	case *packets.Puback: // the client has it already
	default:
		c.toClient.send(raw, "", c.delay())
	}
}

func (c *laxConn) deliver(p *packets.Publish, raw []byte) {
	isKey := strings.HasPrefix(p.Topic, below+"kv/")
	// The bridge would find a lost topic without a key only after a quarter of an hour.
	mayLose := c.seed != 0 && p.QoS == 0 && !c.lost[p.Topic] && !strings.HasPrefix(p.Topic, below+"kv/stray/")
	c.lost[p.Topic] = mayLose && c.random.IntN(5) == 0
	if c.lost[p.Topic] {
		return
	}
	order := c.orderOf(p)
	delay := c.delay()
	if p.Retain && len(p.Payload) > 0 && (isKey || c.seed != 0) {
		order = "retained " + p.Topic
		delay *= 10
	}
	if p.Retain && isKey && c.listing != nil {
		delay += c.listing(c.listed)
		c.listed++
	}
	c.toClient.send(raw, order, delay)
	if c.seed != 0 && isKey && len(p.Payload) == 0 { // the probe of a prefix
		c.toClient.send(raw, order, c.delay())
	}
}

// delayLine writes packets after their delays.
type delayLine struct {
	to      net.Conn
	mu      sync.Mutex
	waiting []delayedPacket      // by their time
	last    map[string]time.Time // by order
}

type delayedPacket struct {
	raw []byte
	due time.Time
}

func newDelayLine(to net.Conn) *delayLine { return &delayLine{to: to, last: map[string]time.Time{}} }

// send keeps a packet behind the earlier ones of the same order.
func (l *delayLine) send(raw []byte, order string, delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	due := time.Now().Add(delay)
	if due.Before(l.last[order]) {
		due = l.last[order]
	}
	l.last[order] = due
	place := len(l.waiting)
	for place > 0 && l.waiting[place-1].due.After(due) {
		place--
	}
	l.waiting = slices.Insert(l.waiting, place, delayedPacket{raw, due})
	time.AfterFunc(time.Until(due), l.flush)
}

func (l *delayLine) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.waiting) > 0 && !l.waiting[0].due.After(time.Now()) {
		_, _ = l.to.Write(l.waiting[0].raw) // the reader sees the end of the connection
		l.waiting = l.waiting[1:]
	}
}
