package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestErrorsShowNoPassword(t *testing.T) {
	testenv.Slow(t)
	values := []string{
		`"mqtt://a:secret@h/x"`, `"mqtt://a:secret,secret@h:x"`, `["mqtt://a:secret,secret@h:x"]`, `["mqtt://a:secret@h", "mqtt://b:secret@i"]`,
		`secret`, `mqtt://a:secret@h`, `"mqtt://a:secret\user@h"`, `"mqtt://a:secret\x@h"`, `"mqtt://a:secret"secret@h"`, `"mqtt://a:secret@h`,
	}
	for _, s := range Settings {
		for _, value := range values {
			if strings.Contains(value, "t,s") && s.Kind() == "list" && s.Key != "mqtt.brokers" {
				continue // its parts are no URLs
			}
			_, _, err := Load(Source{Host: userHost(t), File: writeConfig(t, s.Key+" = "+value)})
			if strings.Contains(fmt.Sprint(err), "secret") {
				t.Errorf("%s = %s: %v", s.Key, value, err)
			}
		}
	}
}

func TestOneURLForOneBroker(t *testing.T) {
	for _, key := range []string{"home_assistant", "bridge.broker"} {
		for value, refused := range map[string]bool{
			`["mqtt://a:x@h", "mqtt://b:y@i"]`: true, `["mqtt://a:x@h", "b:y@i"]`: true, `"mqtt://h, wss://b:y@i"`: true, `"mqtt://a:x@h mqtt://b:y@i"`: true,
			`["mqtt://a:x,y@h"]`: false, `"mqtt://a:x,y@h"`: false, `" mqtt://h"`: false,
		} {
			_, _, err := Load(Source{Host: userHost(t), File: writeConfig(t, key+" = "+value)})
			if (err != nil) != refused || (refused && !strings.Contains(err.Error(), "give one URL")) {
				t.Errorf("%s = %s: %v", key, value, err)
			}
		}
	}
}

func TestLoginsAtBrokers(t *testing.T) {
	const transport = "mqtt.brokers = ['mqtts://far']\nmqtt.user = 'raft'\nmqtt.password_file = '/raft'\nbridge.propose = true\n"
	const ownHome = "home_assistant_user = 'home'\nhome_assistant_password_file = '/home'\n"
	const ownBridge = "bridge.user = 'bridge'\nbridge.password_file = '/bridge'\n"
	for text, want := range map[string]string{ // the logins of Home Assistant and the bridge, and the exposed settings
		"home_assistant = 'mqtt://h'":                                       "raft/raft raft/raft [home_assistant]",
		"home_assistant = 'mqtts://h'\nbridge.broker = 'ws://h'":            "raft/raft raft/raft [bridge.broker]",
		"home_assistant = 'mqtt://localhost'\nbridge.broker = 'ws://[::1]'": "raft/raft raft/raft []",
		"home_assistant = 'mqtt://@h'\nbridge.broker = 'mqtt://u:p@h'":      " up []",
		ownHome + "home_assistant = 'mqtt://h'":                             "home/home home/home []",
		ownHome + "home_assistant = 'mqtt://h'\nbridge.broker = 'mqtt://i'": "home/home raft/raft [bridge.broker]",
		ownBridge + "home_assistant = 'mqtt://u:p@h'":                       "up bridge/bridge []",
	} {
		c, _, err := Load(Source{Host: userHost(t), File: writeConfig(t, transport+text)})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		home, _ := c.HomeAssistantAccess()
		bridge, _ := c.BridgeAccess()
		got := fmt.Sprint(home.User+home.Password+home.PasswordFile, " ", bridge.User+bridge.Password+bridge.PasswordFile, " ", c.PasswordExposedBy())
		if got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
		names := map[string]string{"home": "home_assistant_user", "bridge": "bridge.user", "u": "URL"}
		if !strings.Contains(bridge.LoginSettings, names[bridge.User]) || (bridge.User == "raft") != (bridge.LoginSettings == "") {
			t.Errorf("%s: the login of %s is said to be in %q", text, bridge.User, bridge.LoginSettings)
		}
		c.MQTT.Brokers = nil // then the password is for this broker alone
		if got := c.PasswordExposedBy(); got != nil {
			t.Errorf("%s, without mqtt.brokers: %v", text, got)
		}
	}
	if _, _, err := Load(Source{Host: userHost(t), File: writeConfig(t, "bridge.password_file = '/p'")}); !strings.Contains(fmt.Sprint(err), "bridge.user") {
		t.Errorf("a password without a user: %v", err)
	}
}
