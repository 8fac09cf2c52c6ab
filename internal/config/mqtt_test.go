package config

import (
	"reflect"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

func TestHomeAssistantAccess(t *testing.T) {
	const inURL = "the login in its URL"
	c := Config{MQTT: MQTTConfig{Access: mqttcomms.Access{Brokers: []string{"mqtt://other"}, User: "edgeraft", PasswordFile: "/p", CAFile: "/ca"}}}
	for url, want := range map[string]mqttcomms.Access{
		"mqtt://other":           {Brokers: []string{"mqtt://other"}, User: "edgeraft", PasswordFile: "/p", CAFile: "/ca"},
		"mqtt://ha":              {Brokers: []string{"mqtt://ha"}, LoginSettings: "home_assistant_user, home_assistant_password_file", CAFile: "/ca"},
		"mqtts://me:a%20b@ha:99": {Brokers: []string{"mqtts://ha:99"}, User: "me", Password: "a b", LoginSettings: inURL, CAFile: "/ca"},
		"mqtt://me:sec%ret@ha":   {Brokers: []string{"mqtt://ha"}, User: "me", Password: "sec%ret", LoginSettings: inURL, CAFile: "/ca"},
		"mqtt://me@ha":           {Brokers: []string{"mqtt://ha"}, User: "me", LoginSettings: inURL, CAFile: "/ca"},
	} {
		c.HomeAssistant = url
		if got, err := c.HomeAssistantAccess(); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", url, got, err)
		}
	}
	for _, url := range []string{"http://me:secret@ha", "mqtt://me:secret@", "mqtt://me:secret@ha:x", "ha:1883", "mqtt://me:secret@ha/topic"} {
		c.HomeAssistant = url
		if err := checkHomeAssistant(&c); err == nil || strings.Contains(err.Error(), "sec") {
			t.Errorf("%s: %v", url, err)
		}
	}
}
