package mqttcomms

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"
	"time"
)

func TestBrokerCertificate(t *testing.T) {
	now := time.Now().Truncate(time.Second)
	for name, c := range map[string]struct {
		end  time.Time
		asks tls.ClientAuthType
	}{
		"valid":              {end: now.Add(time.Hour)},
		"expired":            {end: now.Add(-time.Hour)},
		"refuses the device": {end: now.Add(time.Hour), asks: tls.RequireAnyClientCert},
	} {
		cert, authority := certificate(t, "127.0.0.1", now.Add(-2*time.Hour), c.end)
		config := &tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: c.asks, MaxVersion: tls.VersionTLS12}
		address := listen(t, func(c net.Conn) { answerOnce()(tls.Server(c, config)) })
		for _, scheme := range []string{"mqtts://", "wss://"} {
			got, err := Access{CAFile: authority}.BrokerCertificate(t.Context(), scheme+address)
			if err != nil || !got.NotAfter.Equal(c.end) {
				t.Errorf("%s, %s: %v, %v", name, scheme, got, err)
			}
		}
	}
}

func TestTrustEndsWithTheLastChain(t *testing.T) {
	until := func(second int64) *x509.Certificate { return &x509.Certificate{NotAfter: time.Unix(second, 0)} }
	renewedAuthority := until(2)
	if got := endOfTrust([][]*x509.Certificate{{until(3), until(1)}, {until(3), renewedAuthority}}); got != renewedAuthority {
		t.Errorf("it ends at %d", got.NotAfter.Unix())
	}
}
