package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// answer is the behaviour of a source. Without an address it fails.
type answer struct {
	addr  string
	after time.Duration
}

func (a answer) lookUp(host string) ([]netip.Addr, error) {
	<-time.After(a.after)
	if a.addr == "" {
		return nil, &net.DNSError{Name: host, Err: "no such host"}
	}
	return []netip.Addr{netip.MustParseAddr(a.addr)}, nil
}

func TestHost(t *testing.T) {
	const a, b = "192.0.2.1", "192.0.2.2"
	const slow, deadline, dead = 5 * time.Second, 8 * time.Second, 20 * time.Second
	type call struct{ system, multicast, want answer }
	for name, c := range map[string]struct {
		host  string
		calls []call
	}{
		"an address":                {a, []call{{want: answer{a, 0}}}},
		"no mDNS outside of .local": {"pi.test", []call{{multicast: answer{a, 0}}}},
		"mDNS":                      {"Pi.LOCAL.", []call{{multicast: answer{a, 0}, want: answer{a, 0}}}},
		"unknown to both":           {"pi.local", []call{{}}},
		"DNS serves .local":         {"pi.local", []call{{answer{a, patience / 2}, answer{b, 0}, answer{a, patience / 2}}}},
		"slow DNS serves .local":    {"pi.local", []call{{system: answer{a, slow}, want: answer{a, slow}}}},
		"mDNS beside dead DNS":      {"pi.local", []call{{answer{"", dead}, answer{b, 0}, answer{b, patience}}}},
		"a lookup outlasts its caller": {"pi.test", []call{
			{system: answer{a, dead}, want: answer{"", deadline}},
			{system: answer{a, dead}, want: answer{a, patience}},
		}},
		"the last good address stays until there is a new one": {"pi.test", []call{
			{system: answer{a, slow}, want: answer{a, slow}},
			{want: answer{a, 0}},
			{system: answer{"", dead}, want: answer{a, patience}},
			{system: answer{b, 0}, want: answer{b, 0}},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				r := resolver{names: map[string]*entry{}}
				for i, call := range c.calls {
					r.mu.Lock()
					r.system = call.system.lookUp
					r.multicast = call.multicast.lookUp
					r.mu.Unlock()
					ctx, cancel := context.WithTimeout(t.Context(), deadline)
					began := time.Now()
					addrs, err := r.host(ctx, c.host)
					cancel()
					if failure := r.failure(c.host); (failure == nil) != (err == nil) {
						t.Errorf("call %d: the failure is %v after %v", i, failure, err)
					}
					got := answer{after: time.Since(began)}
					if _, failed := errors.AsType[*net.DNSError](err); !failed {
						got.addr = addrs[0].String()
					}
					if got != call.want {
						t.Errorf("call %d: got %v (%v), want %v", i, got, err, call.want)
					}
					<-time.After(2 * dead)
				}
			})
		})
	}
}

func TestAFreshResultIsUsedAgain(t *testing.T) {
	for _, addr := range []string{"192.0.2.1", ""} {
		testenv.Bubble(t, func(t *testing.T) {
			lookups := 0
			r := resolver{names: map[string]*entry{}, system: func(host string) ([]netip.Addr, error) {
				lookups++
				return answer{addr: addr}.lookUp(host)
			}}
			for range 20 {
				if _, err := r.host(t.Context(), "pi.test"); (err == nil) != (addr != "") {
					t.Errorf("%q: %v", addr, err)
				}
				<-time.After(reuseFor / 10)
			}
			if lookups != 2 {
				t.Errorf("%q: %d lookups", addr, lookups)
			}
		})
	}
}

func TestSilentIPv6DoesNotUseUpTheDeadline(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		addrs := append(slices.Repeat([]netip.Addr{netip.MustParseAddr("2001:db8::1")}, 8), netip.MustParseAddr("192.0.2.1"))
		ctx, cancel := context.WithTimeout(t.Context(), 2*headStart)
		defer cancel()
		want, _ := net.Pipe()
		got, err := race(ctx, addrs, func(ctx context.Context, a netip.Addr) (net.Conn, error) {
			if a.Is6() {
				<-ctx.Done()
			}
			return want, ctx.Err()
		})
		if got != want || err != nil {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

func TestReachKeepsTheAddressOfTheLastSuccess(t *testing.T) {
	const old, portal, moved = "192.0.2.1", "192.0.2.2", "192.0.2.3"
	refused := errors.New("refused")
	absent := errors.New("absent")
	testenv.Bubble(t, func(t *testing.T) {
		r := resolver{names: map[string]*entry{}}
		for i, step := range []struct {
			dns     string
			servers map[string]error
			tried   []string
			want    error
		}{
			{portal, nil, []string{portal}, absent},
			{old, map[string]error{old: nil}, []string{old}, nil},
			{old, nil, []string{old}, absent},
			{portal, nil, []string{portal, old}, absent},
			{"", map[string]error{old: nil}, []string{portal, old}, nil},
			{moved, map[string]error{old: nil, moved: refused}, []string{moved}, refused},
			{moved, map[string]error{old: nil, moved: nil}, []string{moved}, nil},
			{moved, map[string]error{old: nil}, []string{moved}, absent},
		} {
			<-time.After(reuseFor)
			r.system = answer{addr: step.dns}.lookUp
			var tried []string
			err := r.reach(t.Context(), "pi.test", func(addrs []netip.Addr) (netip.Addr, error) {
				tried = append(tried, addrs[0].String())
				if err, runs := step.servers[addrs[0].String()]; runs {
					return addrs[0], err
				}
				return netip.Addr{}, absent
			})
			if err != step.want || !slices.Equal(tried, step.tried) {
				t.Errorf("step %d: %v after %v", i, err, tried)
			}
		}
	})
}
