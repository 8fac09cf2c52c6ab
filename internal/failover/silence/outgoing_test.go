package silence

import (
	"errors"
	"net/netip"
	"reflect"
	"syscall"
	"testing"
)

func TestOnlyConnectionsToOtherHostsAreOutgoing(t *testing.T) {
	socket := func(own, peer string) ends {
		e := ends{own: netip.MustParseAddrPort(own)}
		e.peer, _ = netip.ParseAddrPort(peer)
		return e
	}
	found := outgoing([]ends{
		socket("192.168.1.2:8080", "192.168.1.30:51000"), // a client
		socket("0.0.0.0:8080", ""),
		socket("192.168.1.2:40001", "192.168.1.9:6638"),
		socket("127.0.0.1:40002", "127.0.0.1:1883"),
		socket("172.18.0.2:40003", "172.18.0.1:1883"), // a container and its host
		socket("172.18.0.2:40004", "172.18.0.3:5432"), // two containers
		socket("172.18.0.3:5432", "172.18.0.2:40004"),
	}, []netip.Addr{netip.MustParseAddr("172.18.0.1")})
	want := map[netip.Addr][]netip.AddrPort{netip.MustParseAddr("192.168.1.9"): {netip.MustParseAddrPort("192.168.1.2:40001")}}
	if !reflect.DeepEqual(found, want) {
		t.Errorf("%v", found)
	}
}

func TestAbortResetsTheConnectionOfALivingProgram(t *testing.T) {
	program, peer := connected(t, "", "127.0.0.1")
	must(t, Abort([]int{program.Process.Pid}, func(own netip.AddrPort) bool { return own.String() == peer.RemoteAddr().String() }))
	if _, err := peer.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the peer reads %v", err)
	}
	_ = program.Wait() // its read has failed
}
