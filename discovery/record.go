package discovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// The functions of this file do the work of dns.Copy and dns.IsDuplicate for the five record types that a
// device announces. A call of those two makes the linker keep their code for about 80 types.

// copyRecord returns a copy of a record of this device whose header may be changed.
func copyRecord(own dns.RR) dns.RR {
	switch own := own.(type) {
	case *dns.PTR:
		return new(*own)
	case *dns.SRV:
		return new(*own)
	case *dns.TXT:
		return new(*own)
	case *dns.A:
		return new(*own)
	case *dns.AAAA:
		return new(*own)
	}
	panic(fmt.Sprintf("discovery: copyRecord lacks the type %T", own))
}

// sameRecord reports whether a received record equals a record of this device in everything but the TTL.
func sameRecord(received, own dns.RR) bool {
	a := received.Header()
	b := own.Header()
	if a.Class != b.Class || a.Rrtype != b.Rrtype || !strings.EqualFold(a.Name, b.Name) {
		return false
	}
	switch own := own.(type) {
	case *dns.PTR:
		r, ok := received.(*dns.PTR)
		return ok && strings.EqualFold(r.Ptr, own.Ptr)
	case *dns.SRV:
		r, ok := received.(*dns.SRV)
		return ok && r.Priority == own.Priority && r.Weight == own.Weight && r.Port == own.Port &&
			strings.EqualFold(r.Target, own.Target)
	case *dns.TXT:
		r, ok := received.(*dns.TXT)
		return ok && slices.Equal(r.Txt, own.Txt)
	case *dns.A:
		r, ok := received.(*dns.A)
		return ok && r.A.Equal(own.A)
	case *dns.AAAA:
		r, ok := received.(*dns.AAAA)
		return ok && r.AAAA.Equal(own.AAAA)
	}
	return false
}
