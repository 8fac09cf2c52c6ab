package config

import (
	"path/filepath"
	"slices"
)

// Obsolete has what is needed to open the settings that were stored for release 0.1.
type Obsolete struct {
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

func obsoleteOf(h Host, origins map[string]string) Obsolete {
	var d Obsolete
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
