package compose

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
)

const resolvedShop = `{"name":"shop","volumes":{"db":{"name":"shop_db"},
	"stick":{"name":"shop_stick","driver_opts":{"type":"none","o":"bind","device":"/mnt/stick"}},
	"nas":{"name":"shop_nas","driver_opts":{"type":"nfs","o":"addr=nas","device":":/share"}}},"services":{
	"web":{"restart":"always","mem_limit":9007199254740993,"deploy":{"restart_policy":{"condition":"any"}},
		"devices":["/dev/ttyUSB0:/dev/x",{"source":"/dev/ttyACM0"}],
		"volumes":[{"type":"volume","source":"db"},{"type":"volume","source":"stick"},{"type":"volume","source":"nas"},{"type":"bind","source":"/srv/a"},
			{"type":"bind","source":"/srv/b","read_only":true},{"type":"bind","source":"/var/run/docker.sock"}]},
	"migrate":{},"spare":{"scale":0}}}`

func shop(t *testing.T) (*Project, string) {
	confined, err := confine([]byte(resolvedShop), "shop")
	if err != nil {
		t.Fatal(err)
	}
	p, err := New(service.Spec{Name: "shop"}, confined)
	if err != nil {
		t.Fatal(err)
	}
	return p, string(confined)
}

func TestAcceptedConfiguration(t *testing.T) {
	p, text := shop(t)
	for part, want := range map[string]int{`"restart": "no"`: 3, `"cgroup_parent": "edgeraft-shop.slice"`: 3, "restart_policy": 0, "9007199254740993": 1} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%s occurs %d times, want %d", part, got, want)
		}
	}
	if got := p.devices(p.Parts()...); !slices.Equal(got, []string{"/dev/ttyUSB0", "/dev/ttyACM0"}) {
		t.Error(got)
	}
}

func TestSumCoversTheOverrideButNotLineEnds(t *testing.T) {
	dir := t.TempDir()
	after := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		sum, err := Sum(service.Spec{Compose: filepath.Join(dir, "compose.yaml")})
		if err != nil {
			t.Fatal(err)
		}
		return sum
	}
	first := after("compose.yaml", "services:\n")
	if after("compose.yaml", "services:\r\n") != first || after(".env", "A=1") != first || after("compose.override.yml", "x") == first {
		t.Error("the checksum covers the wrong things")
	}
}
