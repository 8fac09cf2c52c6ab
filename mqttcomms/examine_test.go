package mqttcomms

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// A device must not mistake the presence message of Examine for that of another device.
func TestExamineUsesNoDeviceID(t *testing.T) {
	topics := topicsOf("default")
	if id, ok := topics.presentDevice(topics.presence(testClientID())); ok {
		t.Errorf("%s is a valid ID of a device", id)
	}
}

// certificate creates a self-signed certificate, and a file with it.
func certificate(t *testing.T, host string, from, to time.Time) (tls.Certificate, string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: host}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: from, NotAfter: to, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature, IPAddresses: []net.IP{net.ParseIP(host)}}
	der, err := x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), 0o600)
}

// listen accepts connections and calls serve for each of them.
func listen(t *testing.T, serve func(net.Conn)) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.SetDeadline(time.Now().Add(10 * time.Second))
			serve(c)
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String()
}

// answerOnce returns a function that answers the first packet of a connection with these bytes.
func answerOnce(answer ...byte) func(net.Conn) {
	return func(c net.Conn) {
		_, _ = c.Read(make([]byte, 1024)) // Examine reports an error
		_, _ = c.Write(answer)
	}
}

func TestExamineFaults(t *testing.T) {
	now := time.Now()
	day := 24 * time.Hour
	secure := func(cert tls.Certificate) string {
		return listen(t, func(c net.Conn) { answerOnce()(tls.Server(c, &tls.Config{Certificates: []tls.Certificate{cert}})) })
	}
	good, goodCA := certificate(t, "127.0.0.1", now.Add(-day), now.Add(day))
	expired, expiredCA := certificate(t, "127.0.0.1", now.Add(-2*day), now.Add(-day))
	early, earlyCA := certificate(t, "127.0.0.1", now.Add(day), now.Add(2*day))
	other, otherCA := certificate(t, "127.0.0.9", now.Add(-day), now.Add(day))
	connack := func(code byte) string { return "mqtt://" + listen(t, answerOnce(0x20, 3, 0, code, 0)) }
	for name, c := range map[string]struct {
		access Access
		want   Fault
	}{
		"no listener": {Access{Brokers: []string{"mqtt://" + testenv.Address(t)}}, FaultRefused},
		"no name":     {Access{Brokers: []string{"mqtt://broker.invalid"}}, FaultName},
		"no URL":      {Access{Brokers: []string{"http://x"}}, FaultFiles},
		"no file":     {Access{Brokers: []string{"mqtt://127.0.0.1"}, PasswordFile: "/none"}, FaultFiles},
		"open file":   {Access{Brokers: []string{"mqtt://127.0.0.1"}, PasswordFile: writeFile(t, "x", 0o644)}, FaultFiles},
		"authority":   {Access{Brokers: []string{"mqtts://" + secure(good)}, CAFile: otherCA}, FaultAuthority},
		"expired":     {Access{Brokers: []string{"mqtts://" + secure(expired)}, CAFile: expiredCA}, FaultExpired},
		"not yet":     {Access{Brokers: []string{"mqtts://" + secure(early)}, CAFile: earlyCA}, FaultNotYet},
		"other name":  {Access{Brokers: []string{"mqtts://" + secure(other)}, CAFile: otherCA}, FaultHost},
		"no TLS":      {Access{Brokers: []string{"mqtts://" + listen(t, answerOnce([]byte("HTTP/1.0 400 Bad Request\r\n\r\n")...))}}, FaultNoTLS},
		"ends":        {Access{Brokers: []string{"mqtts://" + secure(good)}, CAFile: goodCA}, FaultEnded},
		"login":       {Access{Brokers: []string{connack(codeBadPassword)}}, FaultLogin},
		"client ID":   {Access{Brokers: []string{connack(codeBadClientID)}}, FaultClientID},
		"no MQTT 5":   {Access{Brokers: []string{connack(codeOldProtocol)}}, FaultProtocol},
		"MQTT 3.1.1":  {Access{Brokers: []string{"mqtt://" + listen(t, answerOnce(0x20, 2, 0, 1))}}, FaultProtocol},
		"banned":      {Access{Brokers: []string{connack(0x8A)}}, FaultConnect},
		"plain ended": {Access{Brokers: []string{"mqtt://" + listen(t, answerOnce())}}, FaultEnded},
	} {
		x := Examine(t.Context(), c.access, "default")
		if len(x) != 1 || x[0].Fault != c.want || x[0].Err == nil || x[0].Broker != c.access.Brokers[0] {
			t.Errorf("%s: %+v, want %s", name, x, c.want)
		}
		if x[0].Fault == FaultEnded && strings.HasPrefix(x[0].Broker, "mqtts") != !x[0].Expires.IsZero() {
			t.Errorf("%s: certificate until %v", name, x[0].Expires)
		}
		if x[0].Begins.IsZero() != x[0].Expires.IsZero() {
			t.Errorf("%s: certificate from %v until %v", name, x[0].Begins, x[0].Expires)
		}
	}
	denied := &fs.PathError{Op: "open", Path: "/k", Err: fs.ErrPermission}
	if f := fileFault(fmt.Errorf("read the key: %w", denied)); f != FaultDenied {
		t.Errorf("a file of another user: %q", f)
	}
}

// The end of the context ends the wait for a broker that does not answer.
func TestExamineEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	url := "mqtt://" + listen(t, func(c net.Conn) {
		_, _ = c.Read(make([]byte, 1024)) // CONNECT
		cancel()
		_, _ = c.Read(make([]byte, 1024)) // the end of the connection
	})
	if x := Examine(ctx, Access{Brokers: []string{url}}, "default"); x[0].Fault != FaultEnded {
		t.Errorf("%+v", x)
	}
}

// Examine finds each missing right. It does not disturb a running agent.
func TestExamineRights(t *testing.T) {
	testenv.Slow(t)
	type deny = func(topic string, write bool) bool
	for name, c := range map[string]struct {
		deny
		want string // a part of the result; "" if the broker allows everything
	}{
		"all allowed":   {nil, ""},
		"publish all":   {func(t string, w bool) bool { return w && t == "edgeraft/test/all" }, "to publish to edgeraft/test/all"},
		"receive all":   {func(t string, w bool) bool { return !w && t == "edgeraft/test/all" }, "edgeraft/test/all"},
		"own inbox":     {func(t string, w bool) bool { return !w && strings.HasPrefix(t, "edgeraft/test/n/doctor-") }, "edgeraft/test/n/doctor-"},
		"other inboxes": {func(t string, w bool) bool { return w && strings.Contains(t, "/n/") }, "to publish to edgeraft/test/n/"},
		"presence":      {func(t string, w bool) bool { return w && strings.Contains(t, "/p/") }, "to publish to edgeraft/test/p/"},
		"all presence":  {func(t string, w bool) bool { return !w && strings.Contains(t, "/p/") }, "edgeraft/test/p/"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBroker(t, "127.0.0.1:0", &accessHook{deny: c.deny})
			x := Examine(t.Context(), Access{Brokers: []string{b.url}}, "test")[0]
			result := strings.Join(append(x.Refused, x.Silent...), "; ")
			if c.want == "" && (x.Fault != NoFault || x.Took <= 0) || c.want != "" && (x.Fault != FaultRights || !strings.Contains(result, c.want)) || x.Err != nil {
				t.Errorf("%+v, want %q", x, c.want)
			}
		})
	}
	b := newBroker(t, "127.0.0.1:0", nil)
	agent := startDevice(t, b.url, alice)
	awaitConnected(t, agent)
	before, dropped := agent.Status(), agent.Stats().Dropped
	if x := Examine(t.Context(), Access{Brokers: []string{b.url}}, "test")[0]; x.Fault != NoFault {
		t.Errorf("with a running agent: %+v", x)
	}
	if s := agent.Status(); !s.Connected || len(s.Refused) > 0 || fmt.Sprint(agent.Stats().Dropped) != fmt.Sprint(dropped) {
		t.Errorf("the agent was disturbed: %+v, before %+v", s, before)
	}
}
