package config

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestTypedFormsInWindowsFiles(t *testing.T) {
	text := "\ufeff" + strings.Join([]string{
		`data_dir = "~/er"`, `dead_after = "1d"`, `peers = ["10.77.0.12", "fd00::2", "attic:9"]`,
		`home_assistant = "mqtt://u:a^b ä[@10.77.0.4"`, `limits.log_bytes = "8 MiB"`, `udp.listen = 8000`, "",
	}, "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for _, file := range []string{text, string(wide)} {
		host := userHost(t)
		c, _, err := Load(Source{Host: host, File: writeConfig(t, file)})
		if err != nil {
			t.Fatal(err)
		}
		access, _ := c.HomeAssistantAccess()
		got := fmt.Sprintln(c.DataDir, c.DeadAfter, c.Peers, access.Password, access.Brokers, c.Limits.LogBytes, c.UDP.Listen)
		want := host.Env["HOME"] + "/er 24h0m0s [10.77.0.12:7521 [fd00::2]:7521 attic:9] a^b ä[ [mqtt://10.77.0.4] 8388608 :8000\n"
		if got != want {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}

func TestNoErrorShowsAPassword(t *testing.T) {
	for _, key := range []string{"home_assistant", "mqtt.brokers"} {
		for _, text := range []string{"u:secret@host", "http://u:secret@host", "mqtt:/u:secret@host", "mqtt://u:secret", "mqtt://host?password=secret", "u:secret,x@host", "mqtt://u:a@secret/@"} {
			_, _, err := Load(Source{Host: userHost(t), Flags: map[string]string{key: text}})
			if err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s = %q: %v", key, text, err)
			}
		}
	}
}
