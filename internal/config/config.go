// Package config loads the configuration of an agent. The sources are the defaults, the
// configuration file, the environment and the flags. A later source overrides an earlier one. The
// table Settings has the name, the meaning and the limits of each setting.
package config

import (
	"errors"
	"fmt"
	"time"
)

// Config has all settings of an agent. Load returns only values that Validate accepts. Every field
// has one row in the table Settings.
type Config struct {
	Name       string   // the device's label, 1 to raft.MaxNameLen bytes
	NameIsSet  bool     // Name is not the default; this is no setting
	Cluster    string   // the name of the cluster, [a-z0-9-]{1,32}
	DataDir    string   // directory of the database
	Socket     string   // path of the Unix socket
	KeyFile    string   // path of the cluster key
	Transports []string // the transports between members: TransportUDP, TransportMQTT
	UDP        UDPConfig
	MQTT       MQTTConfig
	Peers      []string // host:port of devices, in addition to the discovered ones
	Discovery  string   // discoveryMDNS or DiscoveryOff
	Join       string   // joinAuto or JoinManual
	// BootstrapExpect is the number of blank devices that found the cluster together, 2 to
	// raft.MaxExpect. 0 means that one device founds the cluster with init.
	BootstrapExpect int
	VolatileStorage string // volatileDemote or VolatileAllow
	MaxVoters       int    // odd, 1 to 9
	// DeadAfter is the silence after which a learner replaces a voter. 0 means never.
	DeadAfter time.Duration
	Timing    TimingConfig
	Limits    LimitsConfig
	OnAlarm   string // program to run when a finding needs a person; "": none
	// HomeAssistant is the URL of the MQTT broker that Home Assistant uses; "": none.
	HomeAssistant      string
	HomeAssistantLogin Login
	Bridge             BridgeConfig
	LogLevel           string // debug, info, warn or error
	MetricsListen      string // loopback address:port for scrapers; "": none

	Obsolete Obsolete // derived by Load; not a setting
}

// UDPConfig has the settings of the UDP transport.
type UDPConfig struct {
	Listen     string   // address:port; an empty address means all addresses, port 0 any free port
	Interfaces []string // network interfaces for discovery; empty: all suitable ones
	Batches    bool     // the kernel may cut and join datagrams
}

// TimingConfig has the timeouts of Raft. All devices of a cluster should have the same values.
type TimingConfig struct {
	Heartbeat time.Duration // time between two heartbeats of a leader
	Election  time.Duration // silence after which a leader counts as lost, at least 2 x Heartbeat
}

// LimitsConfig has the limits of the agent's memory, in bytes.
type LimitsConfig struct {
	CommandBytes      int // size of one command or value
	LogBytes          int // size of the log in memory
	WatchHistoryBytes int // size of the past events for watchers that resume
}

// The values of discovery and join.
const (
	discoveryMDNS  = "mdns" // announce and browse with multicast DNS
	DiscoveryOff   = "off"  // use the configured peers only
	joinAuto       = "auto" // join a cluster with this key and name as soon as discovery finds one
	volatileDemote = "demote"
	VolatileAllow  = "allow"
	JoinManual     = "manual"
)

// The transports.
const (
	TransportUDP  = "udp"
	TransportMQTT = "mqtt"
)

// Default returns the configuration of a device without any settings. A field without a default on
// this host stays empty. Validate reports such a field unless another source sets it.
func Default(h Host) Config {
	c := Config{
		Name:            defaultName(h.Name),
		Cluster:         "default",
		Transports:      []string{TransportUDP},
		UDP:             UDPConfig{Listen: ":" + usualPort, Batches: true},
		MQTT:            MQTTConfig{ExpiryWarning: usualExpiryWarning},
		Discovery:       discoveryMDNS,
		Join:            joinAuto,
		VolatileStorage: volatileDemote,
		MaxVoters:       5,
		DeadAfter:       10 * time.Minute,
		Timing:          TimingConfig{Heartbeat: 500 * time.Millisecond, Election: 1200 * time.Millisecond},
		Limits:          LimitsConfig{CommandBytes: 64 << 10, LogBytes: 64 << 20, WatchHistoryBytes: 4 << 20},
		LogLevel:        "info",
	}
	c.DataDir, c.Socket, c.KeyFile = h.dataDir(), h.socket(), joinBelow(h.dataDir(), keyName)
	return c
}

// Validate reports every invalid value in the order of the table. Each error has a remedy.
func (c *Config) Validate() error { return c.validate(nil) }

// validate is Validate with the origins of the settings, as far as they are known.
func (c *Config) validate(origins map[string]string) error {
	var errs []error
	for _, s := range Settings {
		if err := s.check(c); err != nil {
			errs = append(errs, settingError(s.Key, origins[s.Key], err))
		}
	}
	return errors.Join(errs...)
}

// settingError returns the error of one invalid setting. key is its name in the configuration file.
// origin is a file and line, a variable or a flag, or "" for a default.
func settingError(key, origin string, err error) error {
	if origin != "" {
		key = origin + ": " + key
	}
	return fmt.Errorf("%s: %w", key, withoutLogins(err))
}
