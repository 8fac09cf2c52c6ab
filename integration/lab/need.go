package lab

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// NeedNetwork skips the test with a message if New cannot work here.
func NeedNetwork(t testing.TB) {
	t.Helper()
	testenv.Root(t)
	NeedCommand(t, "ip", "iproute2")
}

// NeedCommand skips the test with a message if a command is missing. pkg is the Debian package of
// the command.
func NeedCommand(t testing.TB, command, pkg string) {
	t.Helper()
	testenv.Command(t, command, pkg)
}
