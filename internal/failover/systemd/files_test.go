package systemd

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

// systemd refuses to load a unit with Type=oneshot and Restart=always.
func TestGateLeavesTheRestartOfAOneshotAlone(t *testing.T) {
	files := Files{Spec: service.Spec{Name: "wiki"}, Program: "/usr/bin/edgeraft"}
	for _, oneshot := range []bool{true, false} {
		if text := files.Gate(Description{Oneshot: oneshot}); strings.Contains(text, "\nRestart=always\n") == oneshot {
			t.Errorf("oneshot %t:\n%s", oneshot, text)
		}
	}
}

func TestPathOfTheProgramIsQuoted(t *testing.T) {
	files := Files{Spec: service.Spec{Name: "wiki"}, Program: "/opt/100% \"a\"\n/edgeraft"}
	if text := files.Supervisor(); !strings.Contains(text, `ExecStopPost="/opt/100%% \"a\"\n/edgeraft" service-fence wiki`+"\n") {
		t.Error(text)
	}
}

func TestOwnSlice(t *testing.T) {
	for _, c := range []struct{ unit, slice, want string }{
		{"wiki.service", "system.slice", ""},
		{"wiki.service", failover.Slice("wiki"), ""},
		{"wg-quick@wg0.service", `system-wg\x2dquick.slice`, ""},
		{"wiki.service", "system-wiki.slice", "system-wiki.slice"},
		{"wiki@a.service", "jail.slice", "jail.slice"},
	} {
		if got := ownSlice(c.unit, c.slice); got != c.want {
			t.Errorf("%s in %s: %q", c.unit, c.slice, got)
		}
	}
}
