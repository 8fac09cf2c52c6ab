package mqttcomms

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/parse"
	"github.com/edgeraft/edgeraft/internal/sys/resolve"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// Access holds the addresses of the brokers and the credentials for them. The files are read
// again for every connection, so their contents may change at any time.
type Access struct {
	// Brokers are URLs, tried in this order: mqtt://HOST:1883, or
	// mqtts://HOST:8883 for TLS; ws://HOST:80/mqtt or wss://HOST:443/mqtt for
	// WebSocket. The ports and the path are the defaults.
	Brokers []string
	User    string
	// Password replaces PasswordFile unless it is "".
	Password string
	// PasswordFile holds the password. Empty lines around it are ignored. Only the owner of the
	// file may have permission to read or write it.
	PasswordFile string
	// LoginSettings names the settings of the login in errors. "" means mqtt.user and mqtt.password_file.
	LoginSettings string
	// CAFile holds the certificates (PEM) of the authorities that may sign a broker's
	// certificate. "" means the authorities of the system.
	CAFile string
	// CertFile and KeyFile hold this device's certificate and private key (PEM). Both may be "".
	// Only the owner of KeyFile may have permission to read or write it.
	CertFile, KeyFile string
}

// broker is a parsed element of Access.Brokers.
type broker struct {
	address string // host:port
	host    string
	tls     bool
	web     *url.URL // of the WebSocket; nil for plain MQTT
}

// ParseBroker checks the URL of a broker. Its error never contains a password.
func ParseBroker(text string) error {
	_, err := parseBroker(text)
	return err
}

// BrokerAddress returns the host:port of a broker's URL, or "" for an invalid URL.
func BrokerAddress(text string) string {
	b, _ := parseBroker(text)
	return b.address
}

// SameBroker reports whether two valid URLs have the same scheme, host and port. It resolves no names.
func SameBroker(one, other string) bool {
	a, errA := parseBroker(one)
	b, errB := parseBroker(other)
	sameScheme := a.tls == b.tls && (a.web == nil) == (b.web == nil)
	return errA == nil && errB == nil && sameScheme && strings.EqualFold(a.address, b.address)
}

// parseBroker never quotes the text: any part of a mistyped URL may be a password.
func parseBroker(text string) (broker, error) {
	rest, login := parse.Login(text)
	u, err := url.Parse(rest)
	if err != nil {
		return broker{}, errors.New("a broker's URL is malformed; write it like mqtt://broker.local:1883 or mqtts://broker.local:8883")
	}
	if login != nil {
		return broker{}, fmt.Errorf("the URL of broker %s holds a user; give it as mqtt.user, and the password in mqtt.password_file", u.Host)
	}
	b, port := broker{host: u.Hostname()}, u.Port()
	switch u.Scheme {
	case "mqtt":
		port = cmp.Or(port, "1883")
	case "mqtts":
		b.tls, port = true, cmp.Or(port, "8883")
	case "ws":
		port = cmp.Or(port, "80")
	case "wss":
		b.tls = true
		port = cmp.Or(port, "443")
	default:
		return broker{}, errors.New("a broker's URL has no scheme, or an unsupported one; write it like mqtt://broker.local:1883, or mqtts:// for TLS, or ws:// or wss://")
	}
	if strings.HasPrefix(u.Scheme, "ws") {
		b.web = &url.URL{Scheme: u.Scheme, Host: u.Host, Path: cmp.Or(u.Path, usualPath), RawPath: u.RawPath}
		u.Path = ""
	}
	if b.web != nil && u.RawQuery != "" {
		return broker{}, errors.New("a broker's URL has a query (?), which is not supported; log in with a user and a password")
	}
	if b.host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return broker{}, errors.New("a broker's URL is malformed; write it like mqtt://broker.local:1883, with nothing behind the port, or like wss://broker.local/mqtt")
	}
	b.address = net.JoinHostPort(b.host, port)
	return b, nil
}

// Check reads the files. It returns an error if one is missing, invalid or not protected.
func (a Access) Check() error {
	_, _, err := a.read()
	return err
}

// read reads the files. The password is nil if there is none.
func (a Access) read() (password []byte, secure *tls.Config, err error) {
	secure = &tls.Config{MinVersion: tls.VersionTLS12}
	if a.Password != "" {
		password = []byte(a.Password)
	} else if a.PasswordFile != "" {
		text, err := smallfile.ReadSecret(a.PasswordFile, MaxCredential)
		if err != nil {
			return nil, nil, fmt.Errorf("read the password for the broker: %w", err)
		}
		password = []byte(strings.Trim(parse.Text(text), "\r\n"))
	}
	if a.CAFile != "" {
		text, err := smallfile.Read(a.CAFile, maxCertFile)
		if err != nil {
			return nil, nil, fmt.Errorf("read the certificate authorities for the broker: %w", err)
		}
		secure.RootCAs = x509.NewCertPool()
		if !secure.RootCAs.AppendCertsFromPEM([]byte(parse.Text(text))) {
			return nil, nil, fmt.Errorf("read the certificate authorities for the broker: %s holds no certificate in PEM form", a.CAFile)
		}
	}
	if a.CertFile == "" && a.KeyFile == "" {
		return password, secure, nil
	}
	cert, err := smallfile.Read(a.CertFile, maxCertFile)
	if err != nil {
		return nil, nil, fmt.Errorf("read this device's certificate: %w", err)
	}
	key, err := smallfile.ReadSecret(a.KeyFile, maxCertFile)
	if err != nil {
		return nil, nil, fmt.Errorf("read the key of this device's certificate: %w", err)
	}
	pair, err := tls.X509KeyPair([]byte(parse.Text(cert)), []byte(parse.Text(key)))
	if err != nil {
		return nil, nil, fmt.Errorf("read this device's certificate %s with the key %s: %w", a.CertFile, a.KeyFile, err)
	}
	secure.Certificates = []tls.Certificate{pair}
	return password, secure, nil
}

// validity is the period of a broker's certificate. It is zero without TLS.
type validity struct{ begins, expires time.Time }

// dial connects to one of the broker's addresses within dialTimeout.
func (b broker) dial(ctx context.Context, addrs []netip.Addr, secure *tls.Config) (c net.Conn, valid validity, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	_, port, _ := net.SplitHostPort(b.address) // parseBroker has joined them
	c, err = resolve.Dial(ctx, addrs, port)
	if err != nil {
		return nil, valid, err
	}
	if b.tls {
		secure.ServerName = b.host
		encrypted := tls.Client(c, secure)
		if err := encrypted.HandshakeContext(ctx); err != nil {
			c.Close()
			return nil, valid, err
		}
		certificate := encrypted.ConnectionState().PeerCertificates[0]
		valid = validity{certificate.NotBefore, certificate.NotAfter}
		c = encrypted
	}
	if b.web != nil {
		c, err = upgrade(ctx, c, b.web)
	}
	return c, valid, err
}
