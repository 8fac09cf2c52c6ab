package agentsim

import (
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/test/simlan"
	"github.com/edgeraft/edgeraft/mqttcomms"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	maxDevices = 5
	// maxLate is the longest delay of a late packet.
	maxLate = 5 * time.Second
)

// noise has the shares of the packets that are lost, late and repeated, in percent.
type noise struct{ lost, late, repeated int }

// breaks has the connections that do not work.
type breaks struct {
	unplugged  [maxDevices]bool
	cut        [maxDevices][maxDevices]bool // only for UDP, by sender and receiver
	brokerDown bool
}

// network connects the devices by UDP and through a broker.
type network struct {
	dice   *dice
	udp    simlan.LAN
	broker simlan.LAN

	mu       sync.Mutex
	noise    noise
	breaks   breaks
	sessions [maxDevices]*brokerLink
}

func newNetwork(d *dice, delay time.Duration) *network {
	n := &network{dice: d}
	n.udp = simlan.LAN{Delay: delay, Fate: func(from, to int) []time.Duration { return n.fate(from, to, false) }}
	n.broker = simlan.LAN{Delay: 2 * delay, Broker: true, Fate: func(from, to int) []time.Duration { return n.fate(from, to, true) }}
	return n
}

func (n *network) fate(from, to int, brokered bool) (delays []time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	open := !n.breaks.unplugged[from] && !n.breaks.unplugged[to] && !n.breaks.cut[from][to]
	if brokered {
		open = n.sessions[to] != nil && n.sessions[to].connected
	}
	if !open || n.dice.chance(n.noise.lost) {
		return nil
	}
	delays = []time.Duration{0}
	if n.dice.chance(n.noise.late) {
		delays[0] = n.dice.upTo(oneOf(n.dice, maxLate/100, maxLate))
	}
	if n.dice.chance(n.noise.repeated) {
		delays = append(delays, n.dice.upTo(maxLate))
	}
	return delays
}

func (n *network) setNoise(x noise) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noise = x
}

// change changes the breaks, and then the connections to the broker.
func (n *network) change(f func(*breaks)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(&n.breaks)
	for place, l := range n.sessions {
		if l != nil {
			n.setConnected(l, !l.closed && !n.breaks.brokerDown && !n.breaks.unplugged[place])
		}
	}
}

func (n *network) repair() { n.change(func(b *breaks) { *b = breaks{} }) }

// setConnected delivers the presence messages, and the will after the keep-alive. A broker that is down sends no will.
func (n *network) setConnected(l *brokerLink, connected bool) {
	if l.connected == connected {
		return
	}
	l.connected = connected
	l.since = time.Now()
	if connected {
		for _, other := range n.others(l) {
			other.cfg.Found(l.cfg.Self)
			l.cfg.Found(other.cfg.Self)
		}
	} else if since := l.since; !n.breaks.brokerDown {
		time.AfterFunc(l.cfg.KeepAlive*3/2, func() { n.publishWill(l, since) })
	}
}

func (n *network) publishWill(l *brokerLink, since time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l.connected || l.since != since || n.sessions[l.place] != l {
		return
	}
	for _, other := range n.others(l) {
		other.ReportGone(l.cfg.Self)
	}
}

// others returns the other devices that are connected to the broker.
func (n *network) others(l *brokerLink) (links []*brokerLink) {
	for _, other := range n.sessions {
		if other != nil && other != l && other.connected {
			links = append(links, other)
		}
	}
	return links
}

// udpLink implements agent.UDPLink.
type udpLink struct{ simulatedPort }

// simulatedPort is a name under which udpLink can embed a simlan.Port beside its method Port.
type simulatedPort = *simlan.Port

func (udpLink) Port() int { return int(simlan.Addr(0).Port()) }

func (n *network) openUDP(place int) agent.UDPLink { return udpLink{n.udp.Plug(place, "")} }

// brokerLink implements agent.MQTTLink. The lock of the network guards its state.
type brokerLink struct {
	*simlan.Port
	network *network
	place   int
	cfg     mqttcomms.Config

	closed    bool
	connected bool
	since     time.Time
}

var errNoBroker = errors.New("there is no connection to the broker")

func (n *network) openMQTT(place int, cfg mqttcomms.Config) agent.MQTTLink {
	l := &brokerLink{network: n, place: place, cfg: cfg, since: time.Now()}
	l.Port = n.broker.Plug(place, cfg.Self)
	n.change(func(*breaks) { n.sessions[place] = l })
	return l
}

func (l *brokerLink) Send(packet []byte, to raft.NodeID, at netip.AddrPort) error {
	if !l.Status().Connected {
		return errNoBroker
	}
	return l.Port.Send(packet, to, at)
}

func (l *brokerLink) Close() error {
	l.network.change(func(*breaks) { l.closed = true })
	return l.Port.Close()
}

func (l *brokerLink) Status() mqttcomms.Status {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	s := mqttcomms.Status{Connected: l.connected, Broker: brokerURL, For: time.Since(l.since), MaxPacket: l.MaxPacket()}
	if !l.connected {
		s.Error = errNoBroker.Error()
	}
	return s
}
