package config

import (
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

const (
	// usualExpiryWarning leaves a person time to renew a certificate by hand.
	usualExpiryWarning = 21 * 24 * time.Hour
	maxExpiryWarning   = 365 * 24 * time.Hour
)

func checkExpiryWarning(c *Config) error { return inRange(c.MQTT.ExpiryWarning, 0, maxExpiryWarning) }

// AllBrokers returns every broker to which this device may connect, with the files for TLS and without a login.
func (c *Config) AllBrokers() mqttcomms.Access {
	var urls []string
	if c.Uses(TransportMQTT) {
		urls = slices.Clone(c.MQTT.Brokers)
	}
	// The settings are valid, so an error means that no broker is set.
	if a, err := c.HomeAssistantAccess(); err == nil {
		urls = append(urls, a.Brokers...)
	}
	if a, err := c.BridgeAccess(); err == nil && c.Bridge.Any() {
		urls = append(urls, a.Brokers...)
	}
	slices.Sort(urls)
	return mqttcomms.Access{Brokers: slices.Compact(urls), CAFile: c.MQTT.CAFile, CertFile: c.MQTT.CertFile, KeyFile: c.MQTT.KeyFile}
}
