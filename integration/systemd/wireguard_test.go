package systemd

import (
	"crypto/ecdh"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// wireGuard brings up one device's end of a VPN, with single addresses and the small MTU of Tailscale. Each
// device needs a /run of its own, because the control socket is named after the interface.
const wireGuard = `mount -t tmpfs tmpfs /run
wireguard-go --foreground wg0 &
until wg show wg0; do sleep 0.1; done
echo "$1" | wg setconf wg0 /dev/stdin
ip address add "$0/32" dev wg0
ip link set wg0 mtu 1280 up
ip route add 10.8.0.0/24 dev wg0
nft 'table inet sites { chain in { type filter hook input priority 0; iifname eth0 udp dport != 51820 drop; }; }'
wait`

// tunnel connects the machines by WireGuard, and drops all other UDP packets between them.
func (s *Site) tunnel() {
	s.T.Helper()
	lab.NeedCommand(s.T, "wireguard-go", "wireguard-go")
	lab.NeedCommand(s.T, "wg", "wireguard-tools")
	secrets := map[*Machine]string{}
	peers := map[*Machine]string{}
	for _, m := range s.Machines {
		secret, public := newWireGuardKey(s.T)
		secrets[m] = secret
		peers[m] = fmt.Sprintf("[Peer]\nPublicKey=%s\nEndpoint=%s:51820\nAllowedIPs=10.8.0.%d/32\n", public, s.Net.Addr(m.Number), m.Number)
	}
	for _, m := range s.Machines {
		var settings strings.Builder
		fmt.Fprintf(&settings, "[Interface]\nPrivateKey=%s\nListenPort=51820\n", secrets[m])
		for _, other := range Without(s.Machines, m) {
			settings.WriteString(peers[other])
		}
		args := []string{"unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", wireGuard, fmt.Sprintf("10.8.0.%d", m.Number), settings.String()}
		s.Net.Start(m.Number, lab.Command{Name: "WireGuard of " + m.Name(), Args: args})
	}
}

func newWireGuardKey(t testing.TB) (secret, public string) {
	t.Helper()
	key, err := ecdh.X25519().GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(key.Bytes()), base64.StdEncoding.EncodeToString(key.PublicKey().Bytes())
}
