package doctor

import (
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// brokerRemedy has the level, the remedy and the command of a fault. HOST and PORT are replaced by the
// address of the broker.
type brokerRemedy struct {
	level           Level
	remedy, command string
}

var brokerRemedies = map[mqttcomms.Fault]brokerRemedy{
	mqttcomms.FaultFiles:       {Error, "correct the file, or its rights", ""},
	mqttcomms.FaultDenied:      {Note, "the file is the agent's alone, as it should be", "sudo edgeraft doctor"},
	mqttcomms.FaultName:        {Error, "give an IP address in mqtt.brokers, or put the name into /etc/hosts; mDNS finds a name in .local only in the same network, and needs UDP port 5353", "getent hosts HOST"},
	mqttcomms.FaultRefused:     {Error, "start the broker, or correct the port in mqtt.brokers; on the broker's host:", "sudo ss -lntp 'sport = :PORT'"},
	mqttcomms.FaultUnreachable: {Error, "is the host up, the address right, and does no firewall in between keep TCP port PORT out?", "ping -c 3 HOST"},
	mqttcomms.FaultAuthority:   {Error, "name the file of the authority that signed the broker's certificate in mqtt.ca_file", "openssl s_client -connect HOST:PORT -showcerts </dev/null"},
	mqttcomms.FaultExpired:     {Error, "give the broker a new certificate; but first see whether this device's clock is right:", "date"},
	mqttcomms.FaultNotYet:      {Error, "this device's clock is wrong, or the broker's was when it was made:", "date"},
	mqttcomms.FaultHost:        {Error, "use a name or address in mqtt.brokers that the certificate holds, or have one made that holds this one", "openssl s_client -connect HOST:PORT </dev/null | openssl x509 -noout -ext subjectAltName"},
	mqttcomms.FaultNoTLS:       {Error, "the broker does not speak TLS at this port: use its port for TLS (8883), or mqtt:// or ws:// where it has none", ""},
	mqttcomms.FaultTLS:         {Error, "the two do not agree on TLS: does the broker ask for a certificate (mqtt.cert_file), or is it older than TLS 1.2?", "openssl s_client -connect HOST:PORT </dev/null"},
	mqttcomms.FaultWebSocket:   {Error, "correct the port or the path in mqtt.brokers; a port with TLS needs wss://, and Mosquitto a listener with `protocol websockets`", ""},
	mqttcomms.FaultEnded:       {Error, "is this the port for MQTT, without TLS for mqtt:// and with it for mqtts://, or is it one for ws:// or wss://? The broker's log tells more", ""},
	mqttcomms.FaultLogin:       {Error, "correct mqtt.user and the file of mqtt.password_file; on the broker's host a password is set with:", "mosquitto_passwd /etc/mosquitto/passwd USER"},
	mqttcomms.FaultClientID:    {Note, "the broker lets only client IDs in that it knows, so what a device may do could not be tried; allow them, or look at edgeraft status", ""},
	mqttcomms.FaultProtocol:    {Error, "use a broker that speaks MQTT 5, such as Mosquitto 2", ""},
	mqttcomms.FaultConnect:     {Error, "the broker's log tells more", ""},
	mqttcomms.FaultRights:      {Error, "allow it in the broker's access control list, as in docs/operate/mqtt.md", ""},
}

// judgeBroker judges the test of one broker.
func judgeBroker(x mqttcomms.Examination, s Subject, now time.Time) []Finding {
	say := func(l Level, format string, args ...any) Finding {
		return found(groupBroker, "broker", l, x.Broker+": "+format, args...)
	}
	var out []Finding
	switch x.Fault {
	case mqttcomms.NoFault:
		out = append(out, say(OK, "logged in within %v; subscribing and publishing are allowed", short(x.Took)))
	case mqttcomms.FaultRights:
		what := x.Refused
		for _, topic := range x.Silent {
			what = append(what, "to receive what is published to "+topic)
		}
		out = append(out, brokerFinding(x, s, "logged in, but the broker does not allow "+strings.Join(what, "; nor ")))
	default:
		out = append(out, brokerFinding(x, s, fmt.Sprint(x.Err)))
	}
	hasValidCertificate := !x.Expires.IsZero() && x.Fault != mqttcomms.FaultExpired
	if hasValidCertificate && s.needsRenewal(x.Begins, x.Expires, now) {
		out = append(out, say(Warning, "its certificate expires on %s; after that no device connects", x.Expires.UTC().Format(time.DateOnly)).do("give the broker a new one before that"))
	}
	return out
}

// unusedBrokers is for a device without the MQTT transport. Home Assistant and the bridge have their own URLs.
func unusedBrokers(s Subject) []Finding {
	if len(s.Brokers.Brokers) == 0 {
		return nil
	}
	return []Finding{found(groupBroker, "broker", Warning, `mqtt.brokers is not used, because transports lacks "mqtt"`).
		do(`set transports = ["udp", "mqtt"], or remove mqtt.brokers`)}
}

func (s Subject) needsRenewal(begin, end, now time.Time) bool {
	return health.Certificate{Begin: begin, End: end}.NeedsRenewal(s.ExpiryWarning, now)
}

// ownCertificate leaves a file that cannot be read to judgeBroker.
func ownCertificate(s Subject) []Finding {
	c, _ := s.Brokers.OwnCertificate()
	if c == nil || !s.needsRenewal(c.NotBefore, c.NotAfter, time.Now()) {
		return nil
	}
	end := c.NotAfter.UTC().Format(time.DateOnly)
	return []Finding{found(groupBroker, "broker", Warning, "this device's certificate is valid only until %s", end).do("renew %s", s.Brokers.CertFile)}
}

func brokerFinding(x mqttcomms.Examination, s Subject, text string) Finding {
	r, ok := brokerRemedies[x.Fault]
	if !ok {
		r.level = Error
	}
	host, port, _ := net.SplitHostPort(mqttcomms.BrokerAddress(x.Broker)) // no fault of an invalid URL needs them
	fill := strings.NewReplacer("HOST", host, "PORT", port)
	// A connection of the running agent proves more than a trial under another name.
	if r.level == Error && agentUses(s, x.Broker) {
		r.level = Warning
		text += "; but the agent is connected to it now"
	}
	if x.Fault == mqttcomms.FaultDenied && s.asOwner {
		return found(groupBroker, "broker", Error, "%s: the agent may not read a file: %s", x.Broker, text).
			do("give the file to the agent's user, with mode 0600: sudo chown edgeraft FILE")
	}
	f := found(groupBroker, "broker", r.level, "%s: %s", x.Broker, text).do("%s", fill.Replace(r.remedy))
	f.Command = fill.Replace(r.command)
	return f
}

// agentUses reports whether the agent is connected to a broker that refuses it nothing.
func agentUses(s Subject, broker string) bool {
	if s.Status == nil || s.Status.MQTT == nil {
		return false
	}
	m := s.Status.MQTT
	return m.Connected && len(m.Refused) == 0 && mqttcomms.BrokerAddress(m.Broker) == mqttcomms.BrokerAddress(broker)
}
