package mqttcomms

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/edgeraft/edgeraft/internal/sys/resolve"
)

// BrokerCertificate returns the certificate that expires first of those on which a new connection to a broker
// depends: the broker's, or an authority's. It may have expired already. It is nil for a broker without TLS.
//
// BrokerCertificate makes a handshake of its own, without a login. A lasting connection shows no renewal.
func (a Access) BrokerCertificate(ctx context.Context, url string) (*x509.Certificate, error) {
	b, err := parseBroker(url)
	if err != nil || !b.tls {
		return nil, err
	}
	_, secure, err := a.read()
	if err != nil {
		return nil, err
	}
	var first *x509.Certificate
	secure.VerifyConnection = func(s tls.ConnectionState) error {
		first = endOfTrust(s.VerifiedChains)
		return nil
	}
	b.web = nil
	err = resolve.Reach(ctx, b.host, func(addrs []netip.Addr) (netip.Addr, error) {
		c, _, err := b.dial(ctx, addrs, secure)
		if err != nil {
			return netip.Addr{}, err
		}
		defer c.Close()
		return ipOf(c.RemoteAddr()), nil
	})
	if first != nil { // even if the broker has refused the certificate of this device
		return first, nil
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return invalid.Cert, nil
	}
	return nil, fmt.Errorf("get the certificate of the broker %s: %w", url, err)
}

// OwnCertificate returns the certificate in CertFile that expires first. It is nil without such a file, and if no
// broker has TLS.
func (a Access) OwnCertificate() (*x509.Certificate, error) {
	hasTLS := func(url string) bool {
		b, _ := parseBroker(url)
		return b.tls
	}
	if a.CertFile == "" || !slices.ContainsFunc(a.Brokers, hasTLS) {
		return nil, nil
	}
	_, secure, err := a.read()
	if err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(slices.Concat(secure.Certificates[0].Certificate...))
	if err != nil {
		return nil, fmt.Errorf("read the certificates in %s: %w", a.CertFile, err)
	}
	return slices.MinFunc(chain, byEnd), nil
}

// endOfTrust returns the certificate with which the last of some chains becomes invalid.
func endOfTrust(chains [][]*x509.Certificate) *x509.Certificate {
	var ends []*x509.Certificate
	for _, chain := range chains {
		ends = append(ends, slices.MinFunc(chain, byEnd))
	}
	return slices.MaxFunc(ends, byEnd)
}

func byEnd(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }
