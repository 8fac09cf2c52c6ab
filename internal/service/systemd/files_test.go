package systemd

import (
	"strings"
	"testing"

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
