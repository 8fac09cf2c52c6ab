package systemd

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// newcomer types docs/start/getting-started.md as an ordinary user with sudo.
type newcomer struct {
	t          *testing.T
	machines   []*Machine
	blocks     []string // of code, with the names, addresses and architecture of the lab
	invitation string
}

// TestGettingStarted types the page on three machines of each Debian release.
func TestGettingStarted(t *testing.T) {
	t.Parallel()
	NeedSystemd(t)
	deb := BuildPackage(t, "0.8.1")
	for _, suite := range []string{Oldest, Newest} {
		t.Run(suite, func(t *testing.T) {
			t.Parallel() // the test mostly waits
			net := lab.New(t, 3)
			n := newNewcomer(t, net, suite, deb)
			cluster, program, runProgram, addService, rehearse, afterCut := n.blocks[0], n.blocks[1], n.blocks[2], n.blocks[3], n.blocks[4], n.blocks[5]
			first := n.machines[0]

			n.typeBlock(cluster)
			AwaitMembers(t, 3, n.machines)
			for _, m := range n.machines {
				m.Write("/home/pi/bank.py", program)
			}
			n.typeBlock(runProgram)

			n.typeBlock(addService)
			n.typeBlock(rehearse)
			net.Unplug(first.Number, true)
			first.Kill()
			n.machines[1].Soon("edgeraft service status | grep 'running on' | grep -v "+first.Name(), "mosquitto")
			n.typeBlock(afterCut)
			if got := n.machines[2].asPi("sudo python3 bank.py"); got != "ann has 15" {
				t.Errorf("without the first device: %s", got)
			}
			net.Renumber(first.Number, net.Addr(first.Number)+"/24") // as on a real device, the virtual IP is gone
			net.Unplug(first.Number, false)
			first.powerOn()
			first.Soon("edgeraft service status", first.Name()+": ready")

			for _, m := range n.machines { // services expects no other service
				m.must("edgeraft", "service", "remove", "--yes", "mosquitto")
			}
			first.guard()
			services(t, n.machines)
		})
	}
}

func newNewcomer(t *testing.T, net *lab.Network, suite, deb string) *newcomer {
	t.Helper()
	n := &newcomer{t: t}
	root := lab.DebianRoot(t, suite, "minbase", slices.Concat(Packages, []string{"mosquitto", "mosquitto-clients"})...)
	for i := range 3 {
		m := boot(t, net, root, i+1)
		m.must("useradd", "--create-home", "--shell", "/bin/sh", "pi")
		m.Write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
		for _, file := range []string{deb, filepath.Join(filepath.Dir(deb), "python3-edgeraft_0.8.1-1_all.deb")} {
			m.Put(file, "/home/pi/"+filepath.Base(file))
		}
		n.machines = append(n.machines, m)
	}
	arch, err := exec.Command("dpkg", "--print-architecture").Output()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../docs/start/getting-started.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("arm64", strings.TrimSpace(string(arch)), "192.168.1.", "10.77.0.",
		"kitchen", n.machines[0].Name(), "attic", n.machines[1].Name(), "cellar", n.machines[2].Name()).Replace(string(page))
	for _, block := range regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(text, -1) {
		n.blocks = append(n.blocks, block[1])
	}
	if len(n.blocks) != 6 {
		t.Fatalf("the page has %d blocks of code; the test knows six", len(n.blocks))
	}
	return n
}

// typeBlock types each line on the machines that the comment before it names.
func (n *newcomer) typeBlock(block string) {
	n.t.Helper()
	var place string
	for line := range strings.Lines(block) {
		if strings.HasPrefix(line, "# on ") {
			place = line
			continue
		}
		command, prints, _ := strings.Cut(line, "# prints: ")
		typed := 0
		for _, m := range n.machines {
			if strings.Contains(place, "each device") || strings.Contains(place, m.Name()) {
				n.typeLine(m, strings.TrimSpace(command), strings.TrimSpace(prints))
				typed++
			}
		}
		if typed == 0 {
			n.t.Fatalf("the page does not say where to type: %s", line)
		}
	}
}

func (n *newcomer) typeLine(m *Machine, line, prints string) {
	n.t.Helper()
	switch {
	case line == "sudo edgeraft init":
		n.invitation = regexp.MustCompile(`er1-\S+`).FindString(m.asPi(line))
		if again := m.asPi("sudo edgeraft invite"); again != n.invitation || again == "" {
			n.t.Fatalf("init printed the invitation %q, invite %q", n.invitation, again)
		}
	case line == "sudo edgeraft join":
		m.paste(line, n.invitation)
	case strings.HasSuffix(line, " status"): // a person types more slowly than the devices settle
		lab.Eventually(n.t, line+" prints "+prints, settleTime, func() error {
			if out, _ := m.try("runuser", "--login", "pi", "--command", line); !strings.Contains(out, prints) {
				return Paced(errors.New(out))
			}
			return nil
		})
	default:
		if out := m.asPi(line); !strings.Contains(out, prints) {
			n.t.Errorf("%s on %s does not print %q: %s", line, m.Name(), prints, out)
		}
	}
}
