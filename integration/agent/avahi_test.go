package agent

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// askAvahi asks a host for the address of avahi-host.local by unicast, and fails without an answer.
const askAvahi = `
import socket, sys
s = socket.socket(type=socket.SOCK_DGRAM)
s.settimeout(2)
s.sendto(b"\0\1\0\0\0\1\0\0\0\0\0\0\x0aavahi-host\5local\0\0\1\0\1", (sys.argv[1], 5353))
assert socket.inet_aton(sys.argv[1]) in s.recv(9000)
`

// Devices on hosts with avahi find each other, although avahi also answers mDNS there.
func TestBesideAvahi(t *testing.T) {
	t.Parallel()
	harness.NeedMulticast(t)
	lab.NeedCommand(t, "avahi-daemon", "avahi-daemon")
	lab.NeedCommand(t, "dbus-daemon", "dbus")
	net := lab.New(t, 3)
	c := harness.NewCluster(t, net)
	for i := 1; i <= 2; i++ { // two of the three hosts run avahi
		// A private process namespace, so that D-Bus ends with the daemon.
		daemon := net.Start(i, lab.Command{Name: "avahi",
			Args: []string{"unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", avahi}})
		lab.Eventually(t, "avahi runs", 20*time.Second, func() error {
			if !strings.Contains(daemon.Log(), "Server startup complete") {
				return errors.New(daemon.Log())
			}
			return nil
		})
	}
	c.Form()
	c.Load = harness.StartLoad(t, c.Agents)
	awaitContact(c, "beside avahi")
	lab.Eventually(t, "avahi still answers unicast queries", 30*time.Second, func() error {
		return exec.Command("ip", "netns", "exec", net.Namespace(3), "python3", "-c", askAvahi, net.Addr(1)).Run()
	})
	c.Agents[0].Doctor().Must(t, "multicast", "ok", "this device itself answered")
	for _, a := range c.Agents {
		a.Proc.Kill()
		if err := os.Remove(filepath.Join(a.Dir, "data", "addresses")); err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
	for _, a := range c.Agents {
		a.Start()
	}
	awaitContact(c, "restarted beside avahi, with nothing kept")
	c.Load.End()
}
