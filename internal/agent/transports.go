package agent

import (
	"errors"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/internal/sys/resolve"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// transports connects this device with the others.
type transports struct {
	*comms.Comms
	udp   UDPLink   // nil if UDP is not configured
	mqtt  MQTTLink  // nil if MQTT is not configured
	hints chan hint // at most maxHints
	pace  pace.Pace
}

// openTransports opens the configured links.
func (d *device) openTransports(id boltlog.Identity, invitation seal.Key) (*transports, error) {
	cfg := d.cfg
	t := &transports{hints: make(chan hint, maxHints), pace: cfg.Pace()}
	var links []comms.Link
	for _, name := range cfg.Transports {
		var err error
		switch name {
		case config.TransportUDP:
			if t.udp, err = d.platform.OpenUDP(cfg.UDP); err == nil {
				links = append(links, t.udp)
			}
		case config.TransportMQTT:
			t.mqtt, err = d.platform.OpenMQTT(mqttcomms.Config{
				Cluster: cfg.Cluster, Self: id.ID, Access: cfg.MQTT.Access,
				KeepAlive: cfg.KeepAlive(), Expiry: cfg.Timing.Election, Heartbeat: cfg.Timing.Heartbeat,
				Found: t.hint(true), Logger: d.log,
			})
			if err == nil {
				links = append(links, t.mqtt)
			}
		}
		if err != nil {
			return nil, errors.Join(err, closeAll(links))
		}
	}
	var err error
	t.Comms, err = comms.New(comms.Config{
		Key: id.Key, Boot: id.Boot, Cluster: cfg.Cluster, Invitation: invitation.Text(), Links: links, Seeds: cfg.Peers,
		// This is half of the time between a heartbeat and an election. The other half is
		// left for another link.
		AnswerTimeout: (cfg.Timing.Election - cfg.Timing.Heartbeat) / 2,
		Heartbeat:     cfg.Timing.Heartbeat,
		Lost:          t.hint(false),
		Met:           d.trust.Met,
		Meeting:       sync.OnceFunc(d.keepIdentity),
		Twin:          d.twins.proved,
		Told:          d.trust.Told,
		Posted:        d.calls.Receive,
		Logger:        d.log,
	})
	if err != nil {
		return nil, errors.Join(err, closeAll(links))
	}
	return t, nil
}

func closeAll(links []comms.Link) error {
	var errs []error
	for _, l := range links {
		errs = append(errs, l.Close())
	}
	return errors.Join(errs...)
}

// describe adds the state of the connection to a member. It adds nothing before the first packet of
// the member.
func (t *transports) describe(m *api.Member, peer comms.Peer) {
	heard := heardAt(peer)
	if heard.IsZero() {
		return
	}
	m.LastContactMS = sinceMS(heard)
	used, newest := false, time.Time{}
	for _, l := range peer.Links {
		path := api.Path{Transport: l.Link, Used: l.Used, Broken: l.Broken, RoundTripUS: l.RoundTrip.Microseconds()}
		if !l.Heard.IsZero() {
			path.LastContactMS = sinceMS(l.Heard)
		}
		m.Paths = append(m.Paths, path)
		if l.Used || !used && l.Heard.After(newest) { // without a link in use, that of the newest packet counts
			m.Transport, m.RoundTripUS, newest = l.Link, path.RoundTripUS, l.Heard
		}
		used = used || l.Used
	}
	switch {
	case m.Transport == config.TransportUDP && peer.Addr.IsValid():
		m.Address = peer.Addr.String()
	case m.Transport == config.TransportMQTT:
		m.Address = t.mqtt.Status().Broker
	}
}

// heardAt returns when the last packet of a device arrived, by any link. It is zero before the first.
func heardAt(peer comms.Peer) (last time.Time) {
	for _, l := range peer.Links {
		if l.Heard.After(last) {
			last = l.Heard
		}
	}
	return last
}

func sinceMS(t time.Time) *int64 {
	ms := time.Since(t).Milliseconds()
	return &ms
}

// stranger returns the last sender of packets that could not be decrypted, and the reason. After
// strangerFor, or without such a sender, reason is nil.
func (t *transports) stranger() (from string, reason error) {
	s := t.Stats().LastStranger
	if s.Reason == nil || s.Ago >= t.pace.Stretch(strangerFor) {
		return "", nil
	}
	if s.From == config.TransportMQTT {
		return "the MQTT broker", s.Reason
	}
	return s.From, s.Reason
}

// brokerStatus returns the state of the connection to the MQTT broker, or nil without MQTT.
func (t *transports) brokerStatus() *api.MQTT {
	if t.mqtt == nil {
		return nil
	}
	s := t.mqtt.Status()
	if err := resolve.Failure(mqttcomms.BrokerAddress(s.Broker)); err != nil && s.Error == "" {
		s.Error = err.Error() // the first attempt still waits for the name
	}
	return &api.MQTT{
		Connected: s.Connected, Broker: s.Broker, ForMS: s.For.Milliseconds(), Error: s.Error, Refused: s.Refused,
		MaxPacket: s.MaxPacket, KeepAliveMS: s.KeepAlive.Milliseconds(),
	}
}
