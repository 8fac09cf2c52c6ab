package agent

import (
	"context"
	"crypto/x509"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestOnlyARenewalEndsTheWarningAboutACertificate(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		var shown atomic.Pointer[x509.Certificate]
		read := func(context.Context) (*x509.Certificate, error) {
			if c := shown.Load(); c != nil {
				return c, nil
			}
			return nil, errors.New("the broker is off")
		}
		task := &certificateTask{notice: 24 * time.Hour, sources: []certificateSource{{read: read}}, seen: make([]health.Certificate, 1)}
		go func() { _ = task.run(t.Context()) }()
		old := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
		renewed := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0)}
		for i, step := range []struct{ shown, want *x509.Certificate }{{old, old}, {nil, old}, {renewed, renewed}} {
			shown.Store(step.shown)
			time.Sleep(certificateSoon + time.Second)
			var d health.Device
			task.fill(&d)
			if len(d.Certificates) != 1 || !d.Certificates[0].End.Equal(step.want.NotAfter) {
				t.Errorf("step %d: %+v", i, d.Certificates)
			}
		}
	})
}
