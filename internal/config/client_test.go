package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestAClientNeedsOnlyTheSocket(t *testing.T) {
	dir := testenv.ShortDir(t)
	usual := filepath.Join(dir, socketName)
	other := filepath.Join(dir, "other")
	for _, path := range []string{usual, other} {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setsOther := "socket = '" + other + "'\n"
	const unknown = "socket is unknown"
	for name, c := range map[string]struct{ text, variable, socket, refusal string }{
		"an unknown key":        {text: "#socket = '/x'\nnmae = 'a'", socket: usual},
		"no TOML":               {text: "name = 'a", socket: usual},
		"a bad value":           {text: setsOther + "max_voters = 4", socket: other},
		"no TOML, and a socket": {text: setsOther + "name = 'a", refusal: unknown},
		"a mistyped socket":     {text: "sokcet = '/x'", refusal: unknown},
		"a misplaced socket":    {text: "[udp]\n" + setsOther, refusal: unknown},
		"the socket overridden": {text: "sokcet = '/x'", variable: "EDGERAFT_SOCKET", socket: other},
		"no agent":              {text: "socket = '/no/such'\nnmae = 'a'", refusal: "nmae"},
		"a mistyped variable":   {text: "nmae = 'a'", variable: "EDGERAFT_SOKCET", refusal: "EDGERAFT_SOKCET"},
	} {
		from := userWith(t, c.text)
		from.Host.Env["RUNTIME_DIRECTORY"] = dir
		from.Host.Env[c.variable] = other
		got, _, err := LoadForClient(from)
		switch {
		case c.refusal == "" && (err != nil || got.Socket != c.socket):
			t.Errorf("%s: %s, %v", name, got.Socket, err)
		case c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s: %v, want %q", name, err, c.refusal)
		}
	}
}
