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

func TestALoginGoesOnlyToItsBroker(t *testing.T) {
	const common = "mqtt.user = 'raft'\nmqtt.password_file = '/raft'\nbridge.propose = true\n"
	const far = "mqtt.brokers = ['mqtts://first', 'mqtts://far']\n"
	const ownHome = "home_assistant_user = 'home'\nhome_assistant_password_file = '/home'\n"
	const ownBridge = "bridge.user = 'bridge'\nbridge.password_file = '/bridge'\n"
	for name, c := range map[string]struct{ text, home, bridge string }{
		"the same broker":           {far + "home_assistant = 'mqtts://far'", "raft/raft", "raft/raft"},
		"another spelling":          {far + "home_assistant = 'mqtts://FAR:8883/'", "raft/raft", "raft/raft"},
		"another host":              {far + "home_assistant = 'mqtts://h'\nbridge.broker = 'mqtt://localhost'", "", ""},
		"another port":              {far + "home_assistant = 'mqtts://far:8884'", "", ""},
		"another scheme":            {far + "home_assistant = 'mqtt://far:8883'\nbridge.broker = 'wss://far:8883'", "", ""},
		"no mqtt.brokers":           {"home_assistant = 'mqtt://h'", "", ""},
		"logins in the URLs":        {far + "home_assistant = 'mqtts://@far'\nbridge.broker = 'mqtts://u:p@far'", "", "up"},
		"the bridge follows":        {far + ownHome + "home_assistant = 'mqtt://h'", "home/home", "home/home"},
		"the bridge goes elsewhere": {far + ownHome + "home_assistant = 'mqtt://h'\nbridge.broker = 'mqtt://i'", "home/home", ""},
		"the bridge's own login":    {far + ownBridge + "home_assistant = 'mqtt://u:p@h'", "up", "bridge/bridge"},
	} {
		loaded, _, err := Load(Source{Host: userHost(t), File: writeConfig(t, common+c.text)})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		home, _ := loaded.HomeAssistantAccess()
		bridge, _ := loaded.BridgeAccess()
		if home.User+home.Password+home.PasswordFile != c.home || bridge.User+bridge.Password+bridge.PasswordFile != c.bridge {
			t.Errorf("%s: Home Assistant has %+v, and the bridge %+v", name, home, bridge)
		}
		names := map[string]string{"home": "home_assistant_user", "bridge": "bridge.user", "": "bridge.user", "u": "URL"}
		if !strings.Contains(bridge.LoginSettings, names[bridge.User]) || (bridge.User == "raft") != (bridge.LoginSettings == "") {
			t.Errorf("%s: the login of %q is said to be in %q", name, bridge.User, bridge.LoginSettings)
		}
	}
	if _, _, err := Load(Source{Host: userHost(t), File: writeConfig(t, "bridge.password_file = '/p'")}); !strings.Contains(fmt.Sprint(err), "bridge.user") {
		t.Errorf("a password without a user: %v", err)
	}
}
