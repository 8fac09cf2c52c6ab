package mqttcomms

import (
	"errors"
	"net"
	"time"
)

// refusedLogins spaces the attempts at one broker that refuses this device. Each costs a TLS handshake,
// and usually only a person ends the refusal. Other brokers are tried as often as before.
type refusedLogins struct {
	err   error     // of the last attempt; nil unless it was refused
	since time.Time // the first refusal in a row
	last  time.Time // the last one
	next  time.Time // the earliest next attempt
}

// try calls login, or repeats the last refusal while it is too early. The pause is half of the time for
// which the refusal has lasted, so a mistake that is corrected soon costs little time.
func (r *refusedLogins) try(login func() error) error {
	if time.Now().Before(r.next) {
		return r.err
	}
	err := login()
	if !isRefusedLogin(err) {
		*r = refusedLogins{}
		return err
	}
	now := time.Now()
	if r.err == nil {
		r.since = now
	}
	r.err = err
	r.last = now
	r.next = now.Add(min(now.Sub(r.since)/2, refusedBackoff))
	return err
}

// limitPause shortens a pause, so that no broker waits longer than refusedBackoff after its refusal.
func limitPause(pause time.Duration, logins []refusedLogins) time.Duration {
	for _, r := range logins {
		if left := time.Until(r.last.Add(refusedBackoff)); left > 0 {
			pause = min(pause, left)
		}
	}
	return pause
}

// isRefusedLogin includes the TLS alert with which a broker refuses this device's certificate.
func isRefusedLogin(err error) bool {
	if !has[faultError](err) {
		return false
	}
	if failed, ok := errors.AsType[*net.OpError](err); ok {
		return failed.Op == "remote error" // crypto/tls exports no type for it
	}
	return isLasting(err)
}
