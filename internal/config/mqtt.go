package config

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/sys/pace"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// MQTTConfig has the settings of the MQTT transport. Secrets are only in the files.
type MQTTConfig struct {
	mqttcomms.Access
	KeepAlive time.Duration // 0: depends on the transports
	// ExpiryWarning is the time before its end from which a certificate is a finding; 0: never.
	ExpiryWarning time.Duration
}

// Default timing for messages through a broker. A device may need two keep-alive intervals to detect
// a dead connection, and then a moment to reconnect. The leader should survive that.
const (
	mqttHeartbeat = time.Second
	mqttElection  = 3 * time.Second
	// The keep-alive depends on the transports. If MQTT is the only transport, the messages of the
	// devices keep the connection alive and test it. If MQTT is the second transport, the devices
	// send hardly any messages on it.
	keepAliveAlone  = 2 * time.Second
	keepAliveSecond = 20 * time.Second
)

// Uses reports whether a transport is configured.
func (c *Config) Uses(transport string) bool { return slices.Contains(c.Transports, transport) }

// settle sets the defaults that depend on other settings.
func (c *Config) settle(origins map[string]string) {
	if origins["data_dir"] != "" && origins["key_file"] == "" {
		c.KeyFile = joinBelow(c.DataDir, keyName)
	}
	c.followHeartbeat(origins)
	if !c.Uses(TransportMQTT) {
		return
	}
	if origins["timing.heartbeat"] == "" && origins["timing.election"] == "" {
		c.Timing.Heartbeat, c.Timing.Election = mqttHeartbeat, mqttElection
	}
}

// Pace derives periods and thresholds from timing.heartbeat.
func (c *Config) Pace() pace.Pace { return pace.Pace(c.Timing.Heartbeat) }

// followHeartbeat raises the defaults that are too short for the heartbeat.
func (c *Config) followHeartbeat(origins map[string]string) {
	if origins["timing.election"] == "" && c.Timing.Election < 2*c.Timing.Heartbeat {
		c.Timing.Election = c.Pace().Stretch(mqttElection)
	}
	if origins["dead_after"] == "" {
		c.DeadAfter = max(c.DeadAfter, minDeaths*c.Timing.Election)
	}
}

// HomeAssistantAccess returns the address and the credentials of Home Assistant's broker. The login is that of
// its own settings, or else that in the URL, or else that of [mqtt] if the broker is one of mqtt.brokers.
// Errors do not contain the password.
func (c *Config) HomeAssistantAccess() (mqttcomms.Access, error) {
	a, err := c.accessAt(c.HomeAssistant)
	return c.HomeAssistantLogin.replace(a, "home_assistant_user, home_assistant_password_file"), err
}

// accessAt keeps the client certificate for every broker, because TLS gives a broker nothing with which it could log in elsewhere.
func (c *Config) accessAt(url string) (mqttcomms.Access, error) {
	a := c.MQTT.Access
	broker, login := parse.Login(url)
	a.Brokers = []string{broker}
	if !slices.ContainsFunc(c.MQTT.Brokers, func(own string) bool { return mqttcomms.SameBroker(own, broker) }) {
		a.User = ""
		a.PasswordFile = ""
	}
	if login != nil {
		a.User = login.Username()
		a.Password, _ = login.Password()
		a.PasswordFile = ""
		a.LoginSettings = "the login in its URL"
	}
	return a, mqttcomms.ParseBroker(a.Brokers[0])
}

func checkHomeAssistant(c *Config) error {
	if c.HomeAssistant == "" {
		return nil
	}
	_, err := c.HomeAssistantAccess()
	return err
}

// KeepAlive returns the keep-alive interval to request from the broker.
func (c *Config) KeepAlive() time.Duration {
	alone := c.Pace().Stretch(keepAliveAlone).Round(time.Second)
	switch {
	case c.MQTT.KeepAlive != 0:
		return c.MQTT.KeepAlive
	case c.Uses(TransportUDP):
		return max(keepAliveSecond, alone) // stretched, it would outlast the memory of many NAT routers
	}
	return alone
}

func checkBrokers(c *Config) error {
	if n := len(c.MQTT.Brokers); n > mqttcomms.MaxBrokers {
		return fmt.Errorf("names %d brokers; %d at most", n, mqttcomms.MaxBrokers)
	}
	var errs []error
	for _, b := range c.MQTT.Brokers {
		errs = append(errs, mqttcomms.ParseBroker(b))
	}
	return errors.Join(errs...)
}

func checkMQTTUser(c *Config) error {
	if c.MQTT.User == "" && c.MQTT.PasswordFile != "" {
		return errors.New("is empty, but there is a password (mqtt.password_file); set it")
	}
	return nil
}

func checkPasswordFile(c *Config) error { return checkOptionalPath(c.MQTT.PasswordFile) }
func checkCAFile(c *Config) error       { return checkOptionalPath(c.MQTT.CAFile) }

func checkCertFile(c *Config) error {
	if c.MQTT.CertFile == "" && c.MQTT.KeyFile != "" {
		return errors.New("is empty, but there is a key for it (mqtt.key_file); set both or none")
	}
	return checkOptionalPath(c.MQTT.CertFile)
}

func checkCertKeyFile(c *Config) error {
	if c.MQTT.KeyFile == "" && c.MQTT.CertFile != "" {
		return errors.New("is empty, but there is a certificate that needs it (mqtt.cert_file); set both or none")
	}
	return checkOptionalPath(c.MQTT.KeyFile)
}

func checkOptionalPath(path string) error {
	if path == "" {
		return nil
	}
	return checkPath(path)
}

func checkKeepAlive(c *Config) error {
	d := c.MQTT.KeepAlive
	if d != 0 && (d < mqttcomms.MinKeepAlive || d > mqttcomms.MaxKeepAlive || d%time.Second != 0) {
		return fmt.Errorf("is %v; use whole seconds from %v to %v, or 0s to have it chosen", d, mqttcomms.MinKeepAlive, mqttcomms.MaxKeepAlive)
	}
	return nil
}
