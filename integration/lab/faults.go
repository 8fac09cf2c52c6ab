package lab

import (
	"fmt"
	"strings"
)

// Partition connects each group of devices to a separate switch. All other devices stay on the
// first switch. No packets pass between the groups, but the link of every device stays up. A new
// partition replaces the previous one.
func (n *Network) Partition(groups ...[]int) {
	n.t.Helper()
	bridges := make(map[int]string)
	for g, group := range groups {
		bridge := fmt.Sprintf("br%d", g+1)
		if g >= n.bridges {
			n.addBridge(bridge)
			n.bridges++
		}
		for _, i := range group {
			bridges[i] = bridge
		}
	}
	for i := range n.devices {
		bridge, grouped := bridges[i+1]
		if !grouped {
			bridge = "br0"
		}
		ip(n.t, "-n", n.bridgeSpace(), "link set", port(i+1), "master", bridge)
	}
}

// Isolate separates each of the devices from all other devices.
func (n *Network) Isolate(devices ...int) {
	n.t.Helper()
	var groups [][]int
	for _, i := range devices {
		groups = append(groups, []int{i})
	}
	n.Partition(groups...)
}

// Heal ends every partition. Packet loss stays.
func (n *Network) Heal() { n.t.Helper(); n.Partition() }

// Loss makes the switches drop the given percentage of all frames at random; 0 ends the loss.
func (n *Network) Loss(percent int) { n.t.Helper(); n.lose(percent, "") }

// LoseUDP is Loss for UDP only.
func (n *Network) LoseUDP(percent int) { n.t.Helper(); n.lose(percent, "meta l4proto udp ") }

// LoseARP drops all ARP packets, in the place of any other loss.
func (n *Network) LoseARP() { n.t.Helper(); n.lose(100, "ether type arp ") }

// lose drops the given percentage of the frames that match an nft expression.
func (n *Network) lose(percent int, match string) {
	n.t.Helper()
	NeedCommand(n.t, "nft", "nftables")
	if percent < 0 || percent > 100 {
		n.t.Fatalf("loss of %d %%: want 0 to 100", percent)
	}
	// The first two lines create and delete the table, so that the third line always starts with an
	// empty table.
	script := []string{"add table bridge lab", "delete table bridge lab", "add table bridge lab"}
	chance := fmt.Sprintf("numgen random mod 100 < %d", percent)
	if percent == 100 {
		chance = "" // nft refuses an expression that is always true
	}
	if percent > 0 {
		script = append(script,
			"add chain bridge lab loss { type filter hook forward priority 0; policy accept; }",
			"add rule bridge lab loss "+match+chance+" counter drop")
	}
	run(n.t, []string{"ip", "netns", "exec", n.bridgeSpace(), "nft", "-f", "-"}, strings.Join(script, "\n")+"\n")
}

// Unplug disconnects the cable of device i, or connects it again. The device sees its link go down.
func (n *Network) Unplug(i int, out bool) {
	n.t.Helper()
	state := "up"
	if out {
		state = "down"
	}
	ip(n.t, "-n", n.bridgeSpace(), "link set", port(i), state)
}

// Mute drops all UDP, TCP and VRRP packets from device i, like a firewall. The device still
// receives packets.
func (n *Network) Mute(i int, on bool) { n.t.Helper(); n.oneWay("mute", "iifname", i, on) }

// Deafen drops all UDP, TCP and VRRP packets to device i. Its own packets still arrive at the other
// devices.
func (n *Network) Deafen(i int, on bool) { n.t.Helper(); n.oneWay("deaf", "oifname", i, on) }

func (n *Network) oneWay(table, side string, i int, on bool) {
	n.t.Helper()
	NeedCommand(n.t, "nft", "nftables")
	name := fmt.Sprintf("bridge %s%d", table, i)
	script := []string{"add table " + name, "delete table " + name}
	if on {
		script = append(script, "add table "+name,
			"add chain "+name+" way { type filter hook forward priority 0; policy accept; }",
			fmt.Sprintf("add rule %s way %s %s meta l4proto { udp, tcp, 112 } counter drop", name, side, port(i)))
	}
	run(n.t, []string{"ip", "netns", "exec", n.bridgeSpace(), "nft", "-f", "-"}, strings.Join(script, "\n")+"\n")
}

// ClientIsolation blocks packets between the given devices, as access points do for their clients.
// Packets to and from all other devices pass.
func (n *Network) ClientIsolation(on bool, devices ...int) {
	n.t.Helper()
	NeedCommand(n.t, "bridge", "iproute2")
	state := "off"
	if on {
		state = "on"
	}
	for _, i := range devices {
		run(n.t, []string{"bridge", "-n", n.bridgeSpace(), "link", "set", "dev", port(i), "isolated", state}, "")
	}
}

// LoseBatches makes device i drop the UDP packets that the sender's kernel has not cut into datagrams. A virtual cable
// carries them whole. This stands for a network card that damages them.
func (n *Network) LoseBatches(i int) {
	n.t.Helper()
	NeedCommand(n.t, "nft", "nftables")
	run(n.t, []string{"ip", "netns", "exec", n.Namespace(i), "nft", "-f", "-"}, `add table inet batches
add chain inet batches input { type filter hook input priority 0; policy accept; }
add rule inet batches input meta l4proto udp meta length > 1500 drop
`)
}
