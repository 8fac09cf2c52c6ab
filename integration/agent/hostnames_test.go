package agent

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func answerWith(addr string) dns.HandlerFunc {
	return func(w dns.ResponseWriter, query *dns.Msg) {
		reply := new(dns.Msg).SetReply(query)
		reply.Authoritative = true
		if q := query.Question[0]; q.Qtype == dns.TypeA {
			header := dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}
			reply.Answer = []dns.RR{&dns.A{Hdr: header, A: netip.MustParseAddr(addr).AsSlice()}}
		}
		_ = w.WriteMsg(reply) // the client asks again
	}
}

func awaitLogin(b *harness.Broker) {
	b.T.Helper()
	lab.Eventually(b.T, "a device logs in", 30*time.Second, func() error {
		if log := b.Proc.Log(); !strings.Contains(log, "New client connected") {
			return fmt.Errorf("the log of the broker: %s", log)
		}
		return nil
	})
}

// The name is in .local, which some sites serve by DNS.
func TestBrokerBehindDeadNameServers(t *testing.T) {
	t.Parallel()
	net := lab.New(t, 3)
	net.ListenDNS(3)
	second := net.ListenDNS(2)
	go func() { _ = dns.ActivateAndServe(nil, second, answerWith(net.Addr(2))) }() // it ends with the socket
	net.UseNameServers(1, 3, 2)
	b := harness.NewBroker(t, net, 2, false)
	b.Start()
	a := harness.NewAgent(t, net, 1, "EDGERAFT_TRANSPORTS=mqtt", "EDGERAFT_MQTT_BROKERS=mqtt://broker.office.local")
	a.Start()
	a.Must("init")
	awaitLogin(b)

	second.Close()
	b.Proc.Kill()
	b.Start()
	awaitLogin(b)
}

func TestNamesOfAvahi(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	lab.NeedCommand(t, "avahi-daemon", "avahi-daemon")
	lab.NeedCommand(t, "dbus-daemon", "dbus")
	net := lab.New(t, 3)
	net.ListenDNS(3)
	for i := 1; i <= 3; i++ {
		net.UseNameServers(i, 3)
	}
	daemon := net.Start(1, lab.Command{Name: "avahi",
		Args: []string{"unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", avahi}})
	lab.Eventually(t, "avahi runs", 20*time.Second, func() error {
		if log := daemon.Log(); !strings.Contains(log, "Server startup complete") {
			return fmt.Errorf("its log: %s", log)
		}
		return nil
	})
	b := harness.NewBroker(t, net, 1, true)
	b.Start()
	c := harness.NewCluster(t, net, append(b.Settings("udp,mqtt"),
		"EDGERAFT_MQTT_BROKERS=mqtts://avahi-host.local", "EDGERAFT_PEERS=avahi-host.local", "EDGERAFT_DISCOVERY=off")...)
	c.Form()
	// The certificate holds only the address. So TLS refuses the broker, and the cluster has formed by peers.
	for _, a := range c.Agents {
		a.AwaitFinding("mqtt_connecting", "certificate", "match avahi-host.local")
	}
}
