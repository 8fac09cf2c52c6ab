package discovery

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/miekg/dns"
)

func dualStackRecords() []dns.RR {
	l := link{prefixes: []netip.Prefix{netip.MustParsePrefix("10.77.0.1/24"), netip.MustParsePrefix("fd00::1/64")}}
	return l.records(selfID, "barn", 7777)
}

func TestCopyRecord(t *testing.T) {
	for _, own := range dualStackRecords() {
		got := copyRecord(own)
		if !reflect.DeepEqual(got, own) || got.Header() == own.Header() {
			t.Errorf("got %v, want a copy of %v with its own header", got, own)
		}
	}
}

// sameRecord agrees with dns.IsDuplicate on each record that differs from an own one in at most one bit.
func TestSameRecord(t *testing.T) {
	records := dualStackRecords()
	for _, original := range records {
		packed := make([]byte, dns.Len(original))
		if _, err := dns.PackRR(dns.Copy(original), packed, 0, nil, false); err != nil {
			t.Fatal(err)
		}
		if !sameRecord(original, original) {
			t.Errorf("%v differs from itself", original)
		}
		for bit := range 8 * len(packed) {
			packed[bit/8] ^= 1 << (bit % 8)
			if received, _, err := dns.UnpackRR(packed, 0); err == nil {
				for _, own := range records {
					if got := sameRecord(received, own); got != dns.IsDuplicate(received, own) {
						t.Errorf("sameRecord(%v, %v) = %v", received, own, got)
					}
				}
			}
			packed[bit/8] ^= 1 << (bit % 8)
		}
	}
}
