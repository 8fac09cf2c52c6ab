package mqttcomms

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
)

// conn is the connection to the broker. It adds two things that the client library lacks:
//
//   - Every write has a deadline.
//   - A packet that announces too many bytes ends the connection. The library would allocate
//     as many bytes as the header announces.
type conn struct {
	net.Conn
	sync.Mutex // held while a packet is written, also by the library

	in   *bufio.Reader // the library reads single bytes
	left int           // the rest of the present packet, in bytes

	// cutAt, if not 0, allows publications at QoS 1 and of any size. A longer one is shortened, to a payload
	// of that size at most.
	cutAt  int
	header []byte // the unread part of a header that replaces the real one
	excess int    // the bytes to drop after the present packet

	received func() // is called after each read; may be nil
}

func newConn(c net.Conn) *conn { return &conn{Conn: c, in: bufio.NewReader(c)} }

// Read implements net.Conn. Only one goroutine may read at a time.
func (c *conn) Read(p []byte) (int, error) {
	if c.left == 0 && len(c.header) == 0 {
		if err := c.dropExcess(); err != nil {
			return 0, err
		}
		if err := c.checkHeader(); err != nil {
			return 0, err
		}
	}
	if len(c.header) > 0 {
		n := copy(p, c.header)
		c.header = c.header[n:]
		return n, nil
	}
	n, err := c.in.Read(p[:min(len(p), c.left)])
	c.left -= n
	if n > 0 && c.received != nil {
		c.received()
	}
	return n, err
}

// dropExcess reads the rest of a publication that was cut.
func (c *conn) dropExcess() error {
	n := c.excess
	c.excess = 0
	return c.discard(n)
}

// discard drops n bytes, which count as a sign of life.
func (c *conn) discard(n int) error {
	for n > 0 {
		dropped, err := c.in.Discard(min(n, c.in.Size()))
		if err != nil {
			return err
		}
		n -= dropped
		c.received()
	}
	return nil
}

// Write implements net.Conn. Its callers hold the lock.
func (c *conn) Write(p []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	// A WebSocket answers a ping by itself, at any later time.
	defer c.SetWriteDeadline(time.Time{})
	return c.Conn.Write(p)
}

// Flags in the first byte of a publication.
const (
	qos1Bit = 0x02
	qos2Bit = 0x04
	dupBit  = 0x08
)

var errBadPacket = errors.New("the broker breaks the protocol")

// checkHeader checks the header of the next packet: its type, and its length in 1 to 4 bytes (MQTT 5
// §2.1). It refuses packets that a broker must not send, publications above QoS 0, and packets of
// more than maxReceived bytes. See cutAt for the exception.
func (c *conn) checkHeader() error {
	for n := 2; n <= 5; n++ {
		header, err := c.in.Peek(n)
		if err != nil {
			return err
		}
		if header[n-1]&0x80 != 0 {
			continue // the length has more bytes
		}
		size, _ := binary.Uvarint(header[1:])
		if c.cutAt > 0 && header[0]>>4 == packets.PUBLISH && header[0]&qos2Bit == 0 {
			return c.replaceHeader(header, int(size))
		}
		if size > maxReceived {
			break
		}
		if header[0]>>4 == packets.CONNACK && size == 2 { // of MQTT 3.1.1, which has no properties
			return errOldBroker
		}
		c.left = n + int(size)
		return checkType(header[0])
	}
	return fmt.Errorf("%w: a packet of more than %d bytes", errBadPacket, maxReceived)
}

// checkType checks the first byte of a packet.
func checkType(first byte) error {
	const qosBits = 0x06
	switch kind := first >> 4; kind {
	case packets.CONNACK, packets.PUBACK, packets.SUBACK, packets.UNSUBACK, packets.PINGRESP, packets.DISCONNECT:
		return nil
	case packets.PUBLISH:
		if first&qosBits == 0 {
			return nil
		}
		return fmt.Errorf("%w: a publication above QoS 0", errBadPacket)
	default:
		return fmt.Errorf("%w: a packet of type %d", errBadPacket, kind)
	}
}

// isLocal reports whether the other end is on this device. Linux gives such a connection its destination
// as its source.
func (c *conn) isLocal() bool {
	remote := ipOf(c.RemoteAddr())
	return remote.IsLoopback() || remote == ipOf(c.LocalAddr())
}

func ipOf(end net.Addr) netip.Addr {
	tcp, _ := end.(*net.TCPAddr) // all schemes use TCP
	return tcp.AddrPort().Addr().Unmap()
}
