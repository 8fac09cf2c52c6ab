package testenv

import (
	"net"
	"testing"
)

func TestPortIsReservedWhileItIsClosed(t *testing.T) {
	port := Port(t)
	if portFrom(t, port-firstPort) == port {
		t.Errorf("port %d was given out twice", port)
	}
}

func TestPortOfAnotherProgramIsLeftOut(t *testing.T) {
	var other net.PacketConn
	bound := t.Run("bind beyond the reservation", func(t *testing.T) {
		var err error
		if other, err = net.ListenPacket("udp", Address(t)); err != nil {
			t.Fatal(err)
		}
	})
	if !bound {
		return
	}
	defer other.Close()
	port := other.LocalAddr().(*net.UDPAddr).Port
	if portFrom(t, port-firstPort) == port {
		t.Errorf("port %d was given out while it is bound", port)
	}
}
