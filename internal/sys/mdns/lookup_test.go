package mdns

import (
	"fmt"
	"testing"

	"github.com/miekg/dns"
)

func TestOnlyCurrentAddressesOfTheNameCount(t *testing.T) {
	for text, want := range map[string]string{
		"PI.local. 120 A 192.0.2.1":    "[192.0.2.1]",
		"pi.local. 120 AAAA fe80::1":   "[fe80::1%eth0]",
		"pi.local. 0 A 192.0.2.1":      "[]",
		"pi.local. 120 A 127.0.0.1":    "[]",
		"pi.local. 120 TXT x":          "[]",
		"other.local. 120 A 192.0.2.1": "[]",
	} {
		record, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		packet, err := (&dns.Msg{MsgHdr: dns.MsgHdr{Response: true}, Answer: []dns.RR{record}}).Pack()
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(addrsIn(packet, "pi.local.", "eth0")); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
		if got := addrsIn(packet[:len(packet)-1], "pi.local.", "eth0"); got != nil {
			t.Errorf("%s, cut short: got %s", text, got)
		}
	}
}
