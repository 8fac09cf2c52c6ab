package agent

import (
	"context"
	"io"
	"net"
	"net/netip"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/discovery"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/mqttcomms"
	"github.com/edgeraft/edgeraft/udpcomms"
)

// Platform is what an agent uses of its computer, apart from files and clocks. The simulation in
// internal/test/agentsim replaces it, because a simulated clock stands still while a goroutine waits for a real socket.
type Platform struct {
	Boot           uint64 // as from osBoot
	Listen         func(socket, group string) (net.Listener, error)
	OpenUDP        func(config.UDPConfig) (UDPLink, error)
	OpenMQTT       func(mqttcomms.Config) (MQTTLink, error)
	Addresses      func(interfaces []string) []netip.Addr // without virtual IPs
	WatchAddresses func(context.Context) <-chan struct{}
	LogOptions     func(boltlog.Options) boltlog.Options
	OutboxTap      func(op, path string, offset int64, bytes int) error // as in app.OutboxStorage; it may be nil
}

// UDPLink is what the agent needs of a udpcomms.Link.
type UDPLink interface {
	comms.Link
	Port() int
}

// MQTTLink is what the agent needs of an mqttcomms.Link.
type MQTTLink interface {
	comms.Link
	Status() mqttcomms.Status
}

// RunOn is Run on another platform. It leaves the process as it is, so several agents may share one.
func RunOn(ctx context.Context, p Platform, cfg config.Config, stderr io.Writer) error {
	return runAgents(ctx, options{config: cfg, platform: p, stderr: stderr})
}

func thisPlatform() Platform {
	return Platform{
		Boot:           osBoot(),
		Listen:         app.Listen,
		OpenUDP:        openUDP,
		OpenMQTT:       func(cfg mqttcomms.Config) (MQTTLink, error) { return mqttcomms.New(cfg) },
		Addresses:      ownAddresses,
		WatchAddresses: discovery.Watch,
		LogOptions:     func(opt boltlog.Options) boltlog.Options { return opt },
	}
}

func openUDP(cfg config.UDPConfig) (UDPLink, error) {
	link, err := udpcomms.Listen(cfg.Listen)
	if err != nil {
		return nil, err
	}
	if !cfg.Batches {
		link.DisableBatches()
	}
	return link, nil
}
