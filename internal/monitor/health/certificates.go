package health

import (
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Certificate is a certificate without which a device cannot connect to a broker.
type Certificate struct {
	// Either Broker or File is set. Broker is the host:port for which it vouches, and File is mqtt.cert_file.
	Broker, File string
	ID           string // the same on all devices
	Name         string // its subject
	Begin, End   time.Time
}

// NeedsRenewal reports whether it is time for a warning. Tools such as Certbot renew a certificate when a third of
// its life is left, so the notice is at most a quarter of that life.
func (c Certificate) NeedsRenewal(notice time.Duration, now time.Time) bool {
	return c.End.Sub(now) < min(notice, c.End.Sub(c.Begin)/4)
}

// certificateExpires says nothing by a clock that is known to be wrong, which has its own finding.
func certificateExpires(f *Facts) (all []found) {
	if clock := f.Status.Clock; clock == nil || !clock.Plausible {
		return nil
	}
	for _, c := range f.Device.Certificates {
		if c.NeedsRenewal(f.Device.CertificateNotice, f.Now) {
			all = append(all, f.aboutCertificate(c))
		}
	}
	return all
}

func (f *Facts) aboutCertificate(c Certificate) found {
	ends := "expires on " + c.End.UTC().Format(time.DateOnly)
	if c.End.Before(f.Now) {
		ends = "expired on " + c.End.UTC().Format(time.DateOnly)
	}
	today := "This device's date is " + f.Now.UTC().Format(time.DateOnly) + "."
	if c.File != "" {
		return found{
			subject: c.ID, device: f.self(),
			text:   fmt.Sprintf("The MQTT certificate of %s %s.", f.self(), ends),
			detail: fmt.Sprintf("Renew %q in mqtt.cert_file, or the broker refuses the next connection. %s", c.Name, today),
			next:   format.Command("sudo openssl x509 -noout -issuer -enddate -in %s", c.File),
		}
	}
	return found{
		subject: c.ID,
		text:    fmt.Sprintf("A certificate of the MQTT broker %s.", ends),
		detail: fmt.Sprintf("Renew %q, or no new connection to %s succeeds. If that is the authority, also replace mqtt.ca_file. %s",
			c.Name, c.Broker, today),
		next: format.Command("openssl s_client -connect %s </dev/null", c.Broker),
	}
}
