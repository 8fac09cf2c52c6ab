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

func withLife(days time.Duration) func(*Facts) {
	return func(f *Facts) {
		c := &f.Device.Certificates[0]
		c.Begin = c.End.Add(-days * 24 * time.Hour)
	}
}

func TestWhenACertificateIsAFinding(t *testing.T) {
	for name, c := range map[string]struct {
		facts *Facts
		want  int
	}{
		"in good time":       {facts(certificateFor(22)), 0},
		"soon":               {facts(certificateFor(20)), 1},
		"before its renewal": {facts(certificateFor(15), withLife(45)), 0},
		"a missed renewal":   {facts(certificateFor(11), withLife(45)), 1},
		"one of ten years":   {facts(certificateFor(20), withLife(3650)), 1},
		"expired":            {facts(certificateFor(-1)), 1},
		"a wrong clock":      {facts(certificateFor(1), func(f *Facts) { f.Status.Clock.Plausible = false }), 0},
	} {
		if got := certificateExpires(c.facts); len(got) != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
