package agent

import (
	"context"
	"fmt"
	"strconv"

	"github.com/edgeraft/edgeraft/discovery"
	"github.com/edgeraft/edgeraft/raft"
)

// avahi starts a D-Bus daemon and an avahi-daemon for one device. They have a private /run, and all
// their processes end with the avahi-daemon.
const avahi = `set -e
mount -t tmpfs none /run
mkdir -p /run/dbus /run/avahi-daemon
chown avahi /run/avahi-daemon
cat > /run/avahi.conf <<X
[server]
host-name=avahi-host
allow-interfaces=eth0
[publish]
publish-workstation=yes
[rlimits]
X
dbus-daemon --system --nofork --nopidfile &
until [ -S /run/dbus/system_bus_socket ]; do sleep 0.05; done
exec avahi-daemon -f /run/avahi.conf --no-chroot --no-rlimits --no-drop-root`

const roleDiscover = "discover"

// discover runs device n of TestDiscovery and prints the discovered devices.
func discover(args []string) error {
	n, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	err = discovery.Run(context.Background(), discovery.Config{
		Self: deviceID(n), Cluster: "lab", Port: 7000 + n,
		Found: func(p discovery.Peer) { fmt.Println("found", p.ID, p.Addr) },
	})
	fmt.Println("ended:", err)
	return nil
}

func deviceID(n int) raft.NodeID { return raft.NodeIDFrom([10]byte{byte(n)}) }
