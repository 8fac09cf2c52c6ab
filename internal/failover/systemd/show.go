package systemd

import (
	"context"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// Show returns properties of any kind of unit as the texts that systemctl prints for people.
func Show(ctx context.Context, unit string, names ...string) (map[string]string, error) {
	out, err := command.Output(ctx, "systemctl", "show", "--property="+strings.Join(names, ","), "--", unit)
	shown := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		shown[name] = value
	}
	return shown, err
}
