package mqttcomms

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestOnlyARefusedLoginBacksOff(t *testing.T) {
	const rounds = int(time.Hour / maxBackoff)
	for name, c := range map[string]struct {
		cause       error
		least, most int // logins in an hour
	}{
		"wrong password":      {refusal{code: codeBadPassword}, 30, 40},
		"refused certificate": {&net.OpError{Op: "remote error", Err: io.EOF}, 30, 40},
		"busy broker":         {refusal{code: 0x89}, rounds, rounds},
		"absent broker":       {&net.OpError{Op: "dial", Err: io.EOF}, rounds, rounds},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			var r refusedLogins
			logins := 0
			for range rounds {
				err := r.try(func() error {
					logins++
					return faultError{error: c.cause}
				})
				if err == nil {
					t.Fatalf("%s: the reason is lost", name)
				}
				<-time.After(maxBackoff)
			}
			if logins < c.least || logins > c.most {
				t.Errorf("%s: %d logins in an hour", name, logins)
			}
		})
	}
}

func TestStatusNamesTheBrokerBeforeTheFirstLogin(t *testing.T) {
	const url = "mqtt://broker.test"
	l, err := New(Config{Cluster: "test", Self: alice, Access: Access{Brokers: []string{url}}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if got := l.Status().Broker; got != url {
		t.Errorf("got %q", got)
	}
}

func TestAStretchedPauseDoesNotDelayARefusedLogin(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		logins := make([]refusedLogins, 2)
		last := time.Now()
		for range 100 {
			_ = logins[1].try(func() error {
				if pause := time.Since(last); pause > refusedBackoff {
					t.Fatalf("a pause of %v", pause)
				}
				last = time.Now()
				return faultError{error: refusal{code: codeBadPassword}}
			})
			<-time.After(limitPause(jitter(refusedBackoff), logins))
		}
	})
}
