package harness

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// Broker is a Mosquitto broker on one device of the network. Its files outlive its process.
type Broker struct {
	T      testing.TB
	Net    *lab.Network
	Number int
	Dir    string
	secure bool
	Host   string   // at which clients on device i reach it; "": that device
	Login  []string // the options with which clients log in
	Proc   *lab.Process

	caKey     *ecdsa.PrivateKey // for a secure broker
	authority *x509.Certificate
}

// BrokerPassword is the password of the user edgeraft.
const BrokerPassword = "tell nobody"

// NewBroker prepares a broker on device i. A secure broker has TLS, a password, and the access
// control list from docs/operate/mqtt.md.
func NewBroker(t testing.TB, net *lab.Network, i int, secure bool) *Broker {
	t.Helper()
	lab.NeedCommand(t, "mosquitto", "mosquitto")
	b := &Broker{T: t, Net: net, Number: i, Dir: t.TempDir(), secure: secure}
	conf := []string{"user root", "persistence false", "set_tcp_nodelay true", "sys_interval 1", "listener " + b.port()}
	if secure {
		b.Certify()
		b.Write("acl", ACLOfDocs(t))
		b.Write("passwd", "edgeraft:"+BrokerPassword+"\n")
		if out, err := exec.Command("mosquitto_passwd", "-U", b.Path("passwd")).CombinedOutput(); err != nil {
			t.Fatalf("mosquitto_passwd: %v: %s", err, out)
		}
		conf = append(conf, "allow_anonymous false", "password_file "+b.Path("passwd"), "acl_file "+b.Path("acl"),
			"cafile "+b.Path("ca.pem"), "certfile "+b.Path("broker.pem"), "keyfile "+b.Path("broker.key"))
	} else {
		conf = append(conf, "allow_anonymous true")
	}
	b.Write("conf", strings.Join(conf, "\n")+"\n")
	return b
}

func (b *Broker) port() string {
	if b.secure {
		return "8883"
	}
	return "1883"
}

func (b *Broker) Path(name string) string { return filepath.Join(b.Dir, name) }

func (b *Broker) Write(name, text string) {
	b.T.Helper()
	if err := os.WriteFile(b.Path(name), []byte(text), 0o600); err != nil {
		b.T.Fatal(err)
	}
}

// Start runs the broker until the test kills it or ends.
func (b *Broker) Start() {
	b.T.Helper()
	b.Proc = b.Net.Start(b.Number, lab.Command{Name: "the broker", Args: []string{"mosquitto", "-c", b.Path("conf")}})
}

// Settings returns the settings of an agent that uses the broker with the given transports.
func (b *Broker) Settings(transports string) []string {
	b.T.Helper()
	scheme := "mqtt"
	set := []string{"EDGERAFT_TRANSPORTS=" + transports}
	if b.secure {
		scheme = "mqtts"
		b.Write("password", BrokerPassword+"\n")
		set = append(set, "EDGERAFT_MQTT_USER=edgeraft", "EDGERAFT_MQTT_PASSWORD_FILE="+b.Path("password"), "EDGERAFT_MQTT_CA_FILE="+b.Path("ca.pem"))
	}
	return append(set, fmt.Sprintf("EDGERAFT_MQTT_BROKERS=%s://%s:%s", scheme, b.Net.Addr(b.Number), b.port()))
}

// ACLOfDocs returns the access control list from the documentation.
func ACLOfDocs(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/operate/mqtt.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, ok := strings.Cut(string(text), "```\n# acl: ")
	acl, _, end := strings.Cut(rest, "```")
	if !ok || !end || !strings.Contains(acl, "pattern read ") {
		t.Fatal("docs/operate/mqtt.md shows no access control list")
	}
	return "# " + acl
}

// Certify creates a certificate authority and the broker's certificate.
func (b *Broker) Certify() {
	b.T.Helper()
	authority := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test authority"}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(30 * 24 * time.Hour), KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "broker"}, IPAddresses: []net.IP{net.ParseIP(b.Net.Addr(b.Number))},
		NotBefore: authority.NotBefore, NotAfter: authority.NotAfter, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	caKey, key := newKey(b.T), newKey(b.T)
	b.pem("ca.pem", "CERTIFICATE", sign(b.T, authority, authority, caKey, caKey))
	b.pem("broker.pem", "CERTIFICATE", sign(b.T, leaf, authority, key, caKey))
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		b.T.Fatal(err)
	}
	b.pem("broker.key", "PRIVATE KEY", der)
	b.caKey, b.authority = caKey, authority
}

// ClientCert creates a certificate for devices and returns the files of the certificate and its
// key. If known is false, another authority signs the certificate.
func (b *Broker) ClientCert(name string, known bool) (cert, key string) {
	b.T.Helper()
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(3), Subject: pkix.Name{CommonName: name}, NotBefore: b.authority.NotBefore, NotAfter: b.authority.NotAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	own := newKey(b.T)
	by := b.caKey
	if !known {
		by = newKey(b.T)
	}
	b.pem(name+".pem", "CERTIFICATE", sign(b.T, leaf, b.authority, own, by))
	der, err := x509.MarshalPKCS8PrivateKey(own)
	if err != nil {
		b.T.Fatal(err)
	}
	b.pem(name+".key", "PRIVATE KEY", der)
	return b.Path(name + ".pem"), b.Path(name + ".key")
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func sign(t testing.TB, c, by *x509.Certificate, key, byKey *ecdsa.PrivateKey) []byte {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, c, by, key.Public(), byKey)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func (b *Broker) pem(name, kind string, der []byte) {
	b.Write(name, string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})))
}
