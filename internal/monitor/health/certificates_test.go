package health

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func certificateFor(days time.Duration) func(*Facts) {
	return func(f *Facts) {
		f.Status.Clock = &api.Clock{Plausible: true}
		f.Device.CertificateNotice = 21 * 24 * time.Hour
		f.Device.Certificates = []Certificate{{Broker: "broker:8883", ID: "1", End: noon.Add(days * 24 * time.Hour)}}
	}
}

func TestWhenACertificateIsAFinding(t *testing.T) {
	for name, c := range map[string]struct {
		facts *Facts
		want  int
	}{
		"in good time":  {facts(certificateFor(22)), 0},
		"soon":          {facts(certificateFor(20)), 1},
		"expired":       {facts(certificateFor(-1)), 1},
		"a wrong clock": {facts(certificateFor(1), func(f *Facts) { f.Status.Clock.Plausible = false }), 0},
	} {
		if got := certificateExpires(c.facts); len(got) != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
