package clustertest

import (
	"encoding/json"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

// Console is a device on which a test types commands.
type Console interface {
	// Edgeraft runs the command line with this input, and returns its standard output.
	Edgeraft(stdin string, args ...string) (string, error)
}

// Init founds a cluster on a device. The Key of the result is the invitation.
func Init(t testing.TB, on Console) (setup api.Setup) {
	t.Helper()
	out, err := on.Edgeraft("", "init", "--json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(out), &setup); err != nil || setup.Key == "" {
		t.Fatalf("init printed no invitation, but %q: %v", out, err)
	}
	return setup
}

// Join passes the invitation on standard input, as a script does. The agent of the device need not run.
func Join(t testing.TB, on Console, invitation string) {
	t.Helper()
	if _, err := on.Edgeraft(invitation+"\n", "join"); err != nil {
		t.Fatal(err)
	}
}
