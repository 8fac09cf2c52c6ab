package udpcomms

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Sockets on all kinds of addresses reach each other, and report the right sender.
func TestAddressFamilies(t *testing.T) {
	haveIPv6(t)
	const loopback6 = "[::1]:0"
	for _, c := range []struct{ a, b, to string }{
		{"127.0.0.1:0", "127.0.0.1:0", "127.0.0.1"},
		{loopback6, loopback6, "::1"},
		{":0", ":0", "127.0.0.1"},
		{":0", ":0", "::1"},
		{":0", "127.0.0.1:0", "127.0.0.1"},
		{"127.0.0.1:0", ":0", "127.0.0.1"},
	} {
		a, err := Listen(c.a)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()
		b, err := Listen(c.b)
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		host := netip.MustParseAddr(c.to)
		if err := a.Send([]byte("hello"), "", netip.AddrPortFrom(host, uint16(b.port))); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		buf := make([]byte, 10)
		n, src, err := b.read(buf)
		if err != nil || string(buf[:n]) != "hello" || src != netip.AddrPortFrom(host, uint16(a.port)) {
			t.Errorf("%+v: %d bytes from %v, %v", c, n, src, err)
		}
	}
	only4, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer only4.Close()
	if err := only4.Send([]byte("x"), "", netip.MustParseAddrPort("[::1]:9")); !errors.Is(err, syscall.EAFNOSUPPORT) {
		t.Errorf("IPv6 through a socket for IPv4: %v", err)
	}
}

func TestCloseEndsARead(t *testing.T) {
	for range 100 {
		s, err := Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() {
			_, _, err := s.read(make([]byte, 10))
			ended <- err
		}()
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; !errors.Is(err, net.ErrClosed) {
			t.Fatal(err)
		}
		if err := s.Send([]byte("x"), "", netip.MustParseAddrPort("127.0.0.1:9")); !errors.Is(err, net.ErrClosed) {
			t.Fatal(err)
		}
	}
}

func TestZones(t *testing.T) {
	l, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	all, err := net.Interfaces()
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range all {
		index := uint32(i.Index)
		if l.zoneName(index) != i.Name || l.zoneIndex(i.Name) != index {
			t.Errorf("%s (%d): %q, %d", i.Name, index, l.zoneName(index), l.zoneIndex(i.Name))
		}
	}
	if l.zoneName(99999) != "99999" || l.zoneIndex("99999") != 99999 || l.zoneIndex("nowhere") != 0 {
		t.Error(l.zoneName(99999), l.zoneIndex("99999"), l.zoneIndex("nowhere"))
	}
}

// A device without a running agent answers each packet with "port unreachable". The sender gets
// errRefused at once, for IPv4 and IPv6, and can still read and write.
func TestRefusedPacketReportsTheDevice(t *testing.T) {
	haveIPv6(t)
	for _, to := range []string{"127.0.0.1", "::1"} {
		s, err := Listen(":0")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		addr := netip.AddrPortFrom(netip.MustParseAddr(to), uint16(testenv.Port(t)))
		buf := make([]byte, 10)
		for range 20 {
			if err := s.Send([]byte("x"), "", addr); err != nil {
				t.Fatal(err)
			}
			if _, src, err := s.read(buf); !errors.Is(err, errRefused) || src != addr {
				t.Fatalf("%v, %v: want %v refused", src, err, addr)
			}
		}
		// Errors in the queue do not prevent sending or reading datagrams.
		own := netip.AddrPortFrom(addr.Addr(), uint16(s.port))
		for range 20 {
			if err := errors.Join(s.Send([]byte("x"), "", addr), s.Send([]byte("hello"), "", own)); err != nil {
				t.Fatal(err)
			}
		}
		for got := 0; got < 20; {
			n, _, err := s.read(buf)
			if err == nil && string(buf[:n]) == "hello" {
				got++
			} else if !errors.Is(err, errRefused) {
				t.Fatal(err)
			}
		}
	}
}

// haveIPv6 skips the test where the kernel has no IPv6 loopback.
func haveIPv6(t testing.TB) {
	t.Helper()
	conn, err := net.ListenUDP("udp6", &net.UDPAddr{IP: net.IPv6loopback})
	if err != nil {
		testenv.Skip(t, "%v", err)
	}
	conn.Close()
}
