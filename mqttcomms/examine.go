package mqttcomms

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"io/fs"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/eclipse/paho.golang/paho"

	"github.com/edgeraft/edgeraft/raft"
)

// Fault is the first reason why a device cannot use a broker.
type Fault string

// The faults, in the order of the steps that find them.
const (
	NoFault          Fault = ""
	FaultFiles       Fault = "files"     // Access.Check fails
	FaultDenied      Fault = "denied"    // this user may not read a file
	FaultName        Fault = "name"      // the name of the broker cannot be resolved
	FaultRefused     Fault = "refused"   // no program listens at the address
	FaultUnreachable Fault = "silent"    // the host does not answer, or there is no route to it
	FaultAuthority   Fault = "authority" // an unknown authority signed the certificate of the broker
	FaultExpired     Fault = "expired"   // the certificate has expired
	FaultNotYet      Fault = "not_yet"   // the certificate is not valid yet
	FaultHost        Fault = "host"      // the certificate is for another name
	FaultNoTLS       Fault = "no_tls"    // the port does not use TLS
	FaultTLS         Fault = "tls"       // TLS fails for another reason
	FaultWebSocket   Fault = "websocket" // the server refuses the WebSocket handshake
	FaultEnded       Fault = "ended"     // the broker closes the connection without an answer
	FaultLogin       Fault = "login"     // wrong user or password
	FaultClientID    Fault = "client_id" // the broker does not accept the client ID
	FaultProtocol    Fault = "protocol"  // the broker does not support MQTT 5
	FaultConnect     Fault = "connect"   // the broker refuses the connection for another reason
	FaultRights      Fault = "rights"    // the broker does not allow some operations: see Refused and Silent
)

// Examination is the result of Examine for one broker.
type Examination struct {
	Broker  string
	Fault   Fault
	Err     error         // nil for NoFault and FaultRights
	Begins  time.Time     // the start of the broker's certificate; zero without TLS
	Expires time.Time     // the end of the broker's certificate; zero without TLS
	Refused []string      // refused operations, such as "to publish to a/b: not authorized"
	Silent  []string      // topics from which the client's accepted publications did not come back
	Took    time.Duration // to connect and log in
	Local   bool          // the login has succeeded at an address of this device
}

// Examine tests all brokers at the same time. It connects, logs in, and subscribes and publishes
// to topics of each kind, as a device of the cluster does. It does not disturb running agents:
// its client ID belongs to no device, and devices ignore its empty messages. Each step has the
// timeouts of this package. The end of ctx ends all tests.
func Examine(ctx context.Context, access Access, cluster string) []Examination {
	out := make([]Examination, min(len(access.Brokers), MaxBrokers))
	var wg sync.WaitGroup
	for i := range out {
		wg.Go(func() { out[i] = examine(ctx, access, cluster, access.Brokers[i]) })
	}
	wg.Wait()
	return out
}

// ExamineLogin is Examine for the broker of a SharedClient. It publishes nothing.
func ExamineLogin(ctx context.Context, access Access, url string) Examination {
	c, x := tryLogin(ctx, access, url, testClientID())
	if c != nil {
		c.close(0)
	}
	return x
}

// tryLogin returns no client after a fault.
func tryLogin(ctx context.Context, access Access, url string, self raft.NodeID) (_ *client, x Examination) {
	x.Broker = url
	began := time.Now()
	c, err := access.connect(ctx, url, connectPacket(string(self), MaxKeepAlive), func(c *client, p *paho.Publish) {
		if len(p.Payload) == 0 {
			c.recordEcho(p)
		}
	})
	if x.Took = time.Since(began); err != nil {
		fault, _ := errors.AsType[faultError](err)
		x.Fault = fault.Fault
		x.Err = err
		x.Begins = fault.valid.begins
		x.Expires = fault.valid.expires
		return nil, x
	}
	x.Begins = c.valid.begins
	x.Expires = c.valid.expires
	x.Local = c.conn.isLocal()
	// Such a broker refuses the retained will of an agent (MQTT 5 §3.2.2.3.5).
	if p := c.ack.Properties; p != nil && !p.RetainAvailable {
		c.close(0)
		x.Fault = FaultConnect
		x.Err = connectRefusal(&paho.Connack{ReasonCode: codeNoRetain})
		return nil, x
	}
	return c, x
}

func examine(ctx context.Context, access Access, cluster, url string) Examination {
	topics, self := topicsOf(cluster), testClientID()
	c, x := tryLogin(ctx, access, url, self)
	if c == nil {
		return x
	}
	defer c.close(0)
	refused, err := c.subscribe(ctx, topics, self)
	if err == nil {
		x.Refused, x.Silent, _, err = c.testRights(ctx, topics, self, nil)
		x.Refused = append(refused, x.Refused...)
	}
	if err != nil {
		x.Fault, x.Err = FaultEnded, err
	} else if len(x.Refused)+len(x.Silent) > 0 {
		x.Fault = FaultRights
	}
	return x
}

// faultError is an error of Access.connect.
type faultError struct {
	Fault
	error
	valid validity // zero before the handshake has succeeded
}

func (e faultError) Unwrap() error { return e.error }

// nextSteps has the next step for faults whose error does not name it.
var nextSteps = map[Fault]string{
	FaultAuthority: "; name the file of the authority in mqtt.ca_file",
	FaultExpired:   "; is the clock of this device right?",
	FaultNotYet:    "; is the clock of this device right?",
	FaultHost:      "; use that name in the broker's URL",
}

// Error implements error. With TLS 1.3 a broker checks this device's certificate after the handshake,
// and may close the connection without a reason.
func (e faultError) Error() string {
	if e.Fault == FaultEnded && !e.valid.expires.IsZero() {
		return e.error.Error() + "; if the broker asks for a certificate, it may not accept the one of this device (mqtt.cert_file, mqtt.key_file)"
	}
	return e.error.Error() + nextSteps[e.Fault]
}

// fileFault returns FaultDenied if this user may not read a file. An error of readFile about a
// file with too many permissions also wraps fs.ErrPermission, but is not an fs.PathError.
func fileFault(err error) Fault {
	if path, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(path, fs.ErrPermission) {
		return FaultDenied
	}
	return FaultFiles
}

// testClientID returns a random client ID with a dash. The IDs of devices have none, so devices
// ignore the presence messages of this client.
func testClientID() raft.NodeID {
	var random [4]byte
	rand.Read(random[:]) // never returns an error (crypto/rand)
	return raft.NodeID("doctor-" + hex.EncodeToString(random[:]))
}

// dialFault returns the fault for an error of broker.dial.
func dialFault(err error, now time.Time) Fault {
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case has[*net.DNSError](err):
		return FaultName
	case invalid.Cert != nil && invalid.Reason == x509.Expired && now.Before(invalid.Cert.NotBefore):
		return FaultNotYet
	case invalid.Cert != nil && invalid.Reason == x509.Expired:
		return FaultExpired
	case has[x509.UnknownAuthorityError](err):
		return FaultAuthority
	case has[x509.HostnameError](err):
		return FaultHost
	case has[tls.RecordHeaderError](err):
		return FaultNoTLS
	case has[tls.AlertError](err), has[*tls.CertificateVerificationError](err):
		return FaultTLS
	case errors.Is(err, errNoWebSocket):
		return FaultWebSocket
	case errors.Is(err, syscall.ECONNREFUSED):
		return FaultRefused
	}
	return FaultUnreachable
}

// has reports whether err wraps an error of type E.
func has[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// loginFault returns the fault for the reason code of a refused login (MQTT 5 §3.2.2.2).
func loginFault(code byte) Fault {
	switch code {
	case codeBadPassword, codeNotAuthorized:
		return FaultLogin
	case codeBadClientID:
		return FaultClientID
	case codeOldProtocol:
		return FaultProtocol
	}
	return FaultConnect
}
