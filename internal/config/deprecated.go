package config

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
)

// DeprecatedConfig has what only a configuration for release 0.1 needs.
type DeprecatedConfig struct {
	// KeyFile is the default path of the cluster key in that release; "" if key_file is set.
	KeyFile string
	// Ignored has the obsolete settings that were given, each with its origin.
	Ignored []string
}

// obsoleteSettings have no effect any more. They are accepted with any value, so that an old
// configuration does not stop the agent.
var obsoleteSettings = []Setting{
	obsolete("flash.commit_window"),
	obsolete("limits.watch_history_events"),
	obsolete("mqtt.max_packet"),
}

func obsolete(key string) Setting {
	return Setting{Key: key, Field: func(*Config) any { return new(string) }}
}

// Accepted returns all settings that a source may have.
func Accepted() []Setting { return slices.Concat(Settings, obsoleteSettings) }

func deprecatedOf(h Host, origins map[string]string) DeprecatedConfig {
	var d DeprecatedConfig
	if file := h.ConfigFile(); file != "" && origins["key_file"] == "" {
		d.KeyFile = filepath.Join(filepath.Dir(file), keyName)
	}
	for _, s := range obsoleteSettings {
		if origin := origins[s.Key]; origin != "" {
			d.Ignored = append(d.Ignored, origin+": "+s.Key)
		}
	}
	return d
}

func checkMetricsListen(c *Config) error {
	if c.MetricsListen == "" {
		return nil
	}
	address, err := netip.ParseAddrPort(strings.Replace(c.MetricsListen, "localhost:", "127.0.0.1:", 1))
	if err != nil || !address.Addr().IsLoopback() {
		return fmt.Errorf(`%q is not a loopback address with a port, such as "127.0.0.1:7522"`, c.MetricsListen)
	}
	return nil
}
