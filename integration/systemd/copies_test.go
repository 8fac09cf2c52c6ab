package systemd

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// cardScript leaves the choice of the DHCP client to the test. No timer and no resolver looks beyond the lab.
const cardScript = `set -e; cd "$1"
chroot . systemctl disable NetworkManager networking
chroot . systemctl mask apt-daily.timer apt-daily-upgrade.timer
: >etc/resolv.conf`

// dhcpClient describes how a program is told to get the address of eth0.
type dhcpClient struct{ unit, file, text string }

var (
	// On a Raspberry Pi, networkd derives the IAID in its client ID from the onboard name end0, so all devices have the same one.
	// A container has no udev, and networkd would take the MAC address instead.
	networkd       = dhcpClient{"systemd-networkd", "/etc/systemd/network/lan.network", "[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n[DHCPv4]\nIAID=1\n"}
	ifupdown       = dhcpClient{"networking", "/etc/network/interfaces.d/lan", "auto eth0\niface eth0 inet dhcp\n"}
	networkManager = dhcpClient{"NetworkManager", "/etc/NetworkManager/conf.d/lan.conf", "[device]\nmanaged=true\n"}
)

// TestCopiesOfACard types the steps for an image in docs/start/provisioning.md on one machine, and boots three copies of its root.
// All get their addresses from a DHCP server. The test only watches the copies.
func TestCopiesOfACard(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	lab.NeedCommand(t, "dnsmasq", "dnsmasq-base")
	deb := BuildPackage(t, "0.8.1")
	for _, c := range []struct {
		suite  string
		client dhcpClient
		ssh    bool
	}{
		{Oldest, networkd, true},
		{Oldest, ifupdown, true},       // Debian 12 runs dhclient by default.
		{Newest, ifupdown, true},       // Debian 13 runs dhcpcd by default.
		{Newest, networkManager, true}, // Raspberry Pi OS uses NetworkManager.
		{Newest, networkd, false},      // The steps must also work without an SSH server.
	} {
		t.Run(c.suite+"_"+c.client.unit, func(t *testing.T) {
			copyCard(t, deb, cardRoot(t, c.suite, c.ssh), c.client, c.ssh)
		})
	}
}

// cardRoot returns a root with an SSH server and all DHCP clients, or a plain one that has only networkd.
func cardRoot(t *testing.T, suite string, ssh bool) string {
	if !ssh {
		return debianRoot(t, suite)
	}
	forIfupdown := map[string]string{Oldest: "isc-dhcp-client", Newest: "dhcpcd-base"}[suite]
	return lab.CustomDebianRoot(t, suite, "minbase", cardScript, slices.Concat(Packages, []string{"openssh-server", "network-manager", "ifupdown", forIfupdown})...)
}

func copyCard(t *testing.T, deb, root string, client dhcpClient, ssh bool) {
	const router = 5
	net := lab.New(t, router)
	for i := range 4 {
		net.Renumber(i + 1)
		// dhcpcd needs this setting, and cannot make it in a container.
		set := lab.Command{Name: "sysctl", Args: []string{"sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries"}}
		if err := net.Start(i+1, set).Wait(commandTime); err != nil {
			t.Fatal(err)
		}
	}
	leases := serveDHCP(t, net, router)

	original := boot(t, net, root, 4)
	original.must("useradd", "--create-home", "--shell", "/bin/sh", "pi")
	original.Write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
	// On an installed Debian this is a regular file, from which systemd fills an empty /etc/machine-id.
	original.must("cp", "--remove-destination", "/etc/machine-id", "/var/lib/dbus/machine-id")
	original.Write(client.file, client.text)
	original.must("sh", "-c", `systemctl enable --now "$0" || { journalctl --unit "$0" >&2; exit 1; }`, client.unit)
	original.InstallPackage(deb)
	original.must("test", "-e", "/var/lib/edgeraft/identity")
	owners := map[string]*Machine{}
	claim := func(m *Machine, values ...string) {
		for _, value := range values {
			if other := owners[value]; other != nil {
				t.Errorf("%s and %s share the %s", other, m, value)
			}
			owners[value] = m
		}
	}
	claim(original, original.identity(leases, ssh)...)
	manual := &Site{T: t}
	for line := range strings.Lines(manual.Between("start/provisioning.md", "```\n", "```")) {
		original.asPi(line)
	}
	original.powerOff()

	var copies []*Machine
	for i := range 3 {
		m := newMachine(t, net, root, i+1)
		if out, err := exec.Command("cp", "-a", filepath.Join(original.Dir, "upper"), m.Dir).CombinedOutput(); err != nil {
			t.Fatalf("copy the card: %v: %s", err, out)
		}
		m.start()
		copies = append(copies, m)
	}
	for _, m := range copies {
		m.awaitUp()
		address, _ := m.awaitLease(leases)
		claim(m, "address "+address)
		claim(m, m.identity(leases, ssh)...)
	}
	AwaitMembers(t, 3, copies)
	t.Log(copies[0].must("edgeraft", "status"))

	before := copies[0].identity(leases, ssh)
	copies[0].powerOff()
	copies[0].powerOn()
	if after := copies[0].identity(leases, ssh); !slices.Equal(before, after) {
		t.Errorf("a reboot changed\n%q\nto\n%q", before, after)
	}
}

// serveDHCP runs dnsmasq on device i, and returns the file of its leases. It offers no gateway and no name server.
func serveDHCP(t *testing.T, net *lab.Network, i int) string {
	leases := filepath.Join(t.TempDir(), "leases")
	net.Start(i, lab.Command{Name: "dnsmasq", Args: []string{"dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--no-ping", "--log-dhcp",
		"--dhcp-authoritative", "--dhcp-option=3", "--dhcp-option=6", "--dhcp-range=10.77.0.100,10.77.0.199", "--dhcp-leasefile=" + leases}})
	return leases
}

// awaitLease waits until the machine has an address from the DHCP server. It returns that address and the client ID.
func (m *Machine) awaitLease(leases string) (address, clientID string) {
	m.T.Helper()
	lab.Eventually(m.T, m.Name()+" has a lease", settleTime, func() error {
		shown := m.must("ip", "-4", "-brief", "address", "show", "eth0")
		text, err := os.ReadFile(leases)
		if err != nil {
			return err
		}
		for line := range strings.Lines(string(text)) {
			// The fields are the expiry, the MAC address, the IP address, the host name and the client ID.
			if f := strings.Fields(line); len(f) == 5 && strings.Contains(shown, " "+f[2]+"/") {
				address = f[2]
				clientID = f[4]
				return nil
			}
		}
		return fmt.Errorf("it has %q, and the leases are:\n%s", shown, text)
	})
	return address, clientID
}

// identity returns the values that last as long as the machine, and that no other machine may have. Each begins with its name.
func (m *Machine) identity(leases string, ssh bool) []string {
	m.T.Helper()
	_, clientID := m.awaitLease(leases)
	parts := []string{
		"machine ID " + m.must("cat", "/etc/machine-id"),
		"D-Bus machine ID " + m.must("cat", "/var/lib/dbus/machine-id"),
		"DHCP client ID " + clientID,
	}
	// Each of these files exists only where its DHCP client runs.
	for _, file := range []string{"/var/lib/NetworkManager/secret_key", "/var/lib/dhcpcd/duid"} {
		if text, err := os.ReadFile(m.path(file)); err == nil {
			parts = append(parts, fmt.Sprintf("%s with the hash %x", file, sha256.Sum256(text)))
		}
	}
	if ssh {
		for _, kind := range []string{"rsa", "ecdsa", "ed25519"} {
			key := m.must("ssh-keyscan", "-T", "30", "-t", kind, "127.0.0.1")
			key = key[strings.LastIndexByte(key, ' ')+1:]
			parts = append(parts, fmt.Sprintf("SSH host key (%s) with the hash %x", kind, sha256.Sum256([]byte(key))))
		}
	}
	return parts
}
