package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/internal/bridge"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// BridgeConfig has the settings of the bridge to MQTT clients. It is off while the rules allow nothing.
type BridgeConfig struct {
	Broker string // a URL; "": that of Config.HomeAssistant
	Login  Login
	bridge.Rules
}

// BridgeAccess is HomeAssistantAccess for the broker of the bridge.
func (c *Config) BridgeAccess() (mqttcomms.Access, error) {
	a, err := c.HomeAssistantAccess()
	if c.Bridge.Broker != "" {
		a, err = c.accessAt(c.Bridge.Broker)
	}
	return c.Bridge.Login.replace(a, "bridge.user, bridge.password_file"), err
}

func checkBridgeBroker(c *Config) error {
	if c.Bridge.Broker != "" {
		_, err := c.BridgeAccess()
		return err
	}
	if c.Bridge.Any() && c.HomeAssistant == "" {
		return errors.New(`is empty, and so is home_assistant, but the bridge needs a broker; set it, as "mqtt://192.168.1.11"`)
	}
	return nil
}

func checkBridgeRead(c *Config) error  { return checkPrefixes(c.Bridge.Read) }
func checkBridgeWrite(c *Config) error { return checkPrefixes(c.Bridge.Write) }
func checkNothing(*Config) error       { return nil }

func checkPrefixes(prefixes []string) error {
	var errs []error
	for _, prefix := range prefixes {
		errs = append(errs, access.CheckPrefix(prefix))
	}
	return errors.Join(errs...)
}

// checkWholePrefixes refuses the items of a TOML list that setText would split, trim or drop. The bridge
// would then share more or less than the file says.
func checkWholePrefixes(key string, value any) error {
	items, _ := value.([]any)
	for _, item := range items {
		text, isText := item.(string)
		whole := text != "" && text == strings.TrimSpace(text) && !strings.Contains(text, ",")
		if isText && !whole && (key == "bridge.read" || key == "bridge.write") {
			return fmt.Errorf(`%q is empty, or has a comma, or a space at one end; give the beginning of a key, as "house/"`, text)
		}
	}
	return nil
}
