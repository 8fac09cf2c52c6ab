package udpcomms

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// If the receive buffer is full, a refused packet leaves a pending error without a record in the
// error queue. The reader must still read the datagrams in the buffer.
func TestRefusalWithFullBuffer(t *testing.T) {
	s, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	own := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(s.port))
	packet := make([]byte, MaxDatagram)
	for range 8 * socketBuffer / MaxDatagram {
		if err := s.Send(packet, "", own); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Send(packet, "", netip.MustParseAddrPort(testenv.Address(t))); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		if _, _, err := s.read(packet); err != nil && !errors.Is(err, errRefused) {
			t.Fatal(err)
		}
	}
}
