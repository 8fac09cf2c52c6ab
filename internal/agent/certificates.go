package agent

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// certificateEvery is the pause between two looks at a certificate.
	certificateEvery = time.Hour
	// certificateSoon is that pause while it waits for its renewal, or cannot be read.
	certificateSoon = time.Minute
)

// certificateTask follows the certificates of this device and of all its brokers, also of those to which it
// connects only after a failure.
type certificateTask struct {
	sources []certificateSource
	notice  time.Duration

	mu   sync.Mutex
	seen []health.Certificate // for each source; zero before the first success
}

type certificateSource struct {
	broker, file string    // as in health.Certificate
	pace         pace.Pace // zero for a file, which costs no traffic
	// read returns nil if the settings need no such certificate.
	read func(context.Context) (*x509.Certificate, error)
}

func newCertificateTask(cfg *config.Config) *certificateTask {
	t := &certificateTask{notice: cfg.MQTT.ExpiryWarning}
	if t.notice == 0 {
		return t
	}
	access := cfg.AllBrokers()
	own := func(context.Context) (*x509.Certificate, error) { return access.OwnCertificate() }
	t.sources = []certificateSource{{file: access.CertFile, read: own}}
	for _, url := range access.Brokers {
		read := func(ctx context.Context) (*x509.Certificate, error) { return access.BrokerCertificate(ctx, url) }
		t.sources = append(t.sources, certificateSource{broker: mqttcomms.BrokerAddress(url), pace: cfg.Pace(), read: read})
	}
	t.seen = make([]health.Certificate, len(t.sources))
	return t
}

func (t *certificateTask) run(ctx context.Context) error {
	var followers sync.WaitGroup
	for i := range t.sources {
		followers.Go(func() { t.follow(ctx, i) })
	}
	followers.Wait()
	return nil
}

// follow keeps the last certificate after an error. The connections meet the same error, and report it.
func (t *certificateTask) follow(ctx context.Context, i int) {
	source := t.sources[i]
	began := time.Now()
	for {
		pause := min(time.Since(began)/2+time.Second, source.pace.Stretch(certificateSoon)) // a broker may boot later
		if raw, err := source.read(ctx); err == nil {
			if raw == nil {
				return
			}
			c := source.describe(raw)
			t.record(i, c)
			pause = source.pace.Stretch(certificateEvery)
			if c.NeedsRenewal(t.notice, time.Now().Add(pause)) {
				pause = source.pace.Stretch(certificateSoon)
			}
		}
		if !clock.Sleep(ctx, pause) {
			return
		}
	}
}

func (s certificateSource) describe(c *x509.Certificate) health.Certificate {
	id := fmt.Sprintf("%.8x", sha256.Sum256(c.Raw))
	return health.Certificate{Broker: s.broker, File: s.file, ID: id, Name: fmt.Sprintf("%.100s", c.Subject), Begin: c.NotBefore, End: c.NotAfter}
}

func (t *certificateTask) record(i int, c health.Certificate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen[i] = c
}

func (t *certificateTask) fill(d *health.Device) {
	t.mu.Lock()
	defer t.mu.Unlock()
	d.CertificateNotice = t.notice
	d.Certificates = slices.DeleteFunc(slices.Clone(t.seen), func(c health.Certificate) bool { return c.ID == "" })
}
