package systemd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// getStarted returns the commands of docs/getting-started.md in order.
func getStarted(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("../../docs/getting-started.md")
	if err != nil {
		t.Fatal(err)
	}
	var commands []string
	inBlock := false
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "```") {
			inBlock = !inBlock
			continue
		}
		line, _, _ = strings.Cut(strings.TrimPrefix(line, "$ "), "  #")
		if inBlock && strings.HasPrefix(line, "sudo ") {
			commands = append(commands, strings.TrimSpace(line))
		}
	}
	return commands
}

// TestGettingStarted runs the commands of the documentation unchanged, as an ordinary user with
// sudo, on three machines of each Debian release.
func TestGettingStarted(t *testing.T) {
	t.Parallel()
	needSystemd(t)
	arch, err := exec.Command("dpkg", "--print-architecture").Output()
	if err != nil {
		t.Fatal(err)
	}
	deb := buildPackage(t, "0.0.1")
	for _, suite := range []string{"bookworm", "trixie"} {
		t.Run(suite, func(t *testing.T) {
			t.Parallel() // the test mostly waits
			root, net := debianRoot(t, suite), lab.New(t, 3)
			var all []*machine
			for i := range 3 {
				m := boot(t, net, root, i+1)
				m.must("useradd", "--create-home", "--shell", "/bin/sh", "pi")
				m.write("/etc/sudoers.d/pi", "pi ALL=(ALL) NOPASSWD: ALL\n")
				m.put(deb, "/home/pi/edgeraft_0.0.1-1_"+strings.TrimSpace(string(arch))+".deb")
				all = append(all, m)
			}
			invitation := ""
			for _, line := range getStarted(t) {
				line = strings.ReplaceAll(line, "arm64", strings.TrimSpace(string(arch)))
				switch {
				case strings.HasPrefix(line, "sudo apt install"):
					for _, m := range all {
						m.asPi(line)
					}
				case line == "sudo edgeraft init":
					invitation = regexp.MustCompile(`er1-\S+`).FindString(all[0].asPi(line))
					if again := all[0].asPi("sudo edgeraft invite"); again != invitation || again == "" {
						t.Fatalf("init printed the invitation %q, invite %q", invitation, again)
					}
				case line == "sudo edgeraft join":
					for _, m := range all[1:] {
						m.paste(line, invitation)
					}
				case line == "sudo edgeraft status":
					awaitMembers(t, 3, all)
					if out := all[1].asPi(line); !strings.HasPrefix(out, "Everything is fine.") {
						t.Errorf("%s: %s", line, out)
					}
				case line == "sudo edgeraft service add zigbee2mqtt --data /opt/zigbee2mqtt/data":
					for _, m := range all {
						m.must("install", "--directory", "--owner=pi", "/opt/zigbee2mqtt", "/opt/zigbee2mqtt/data")
						m.write("/opt/zigbee2mqtt/data/configuration.yaml", "from: "+m.name()+"\n")
						m.write("/etc/systemd/system/zigbee2mqtt.service", "[Service]\nUser=pi\nExecStart=/bin/sleep 10000\n[Install]\nWantedBy=multi-user.target\n")
					}
					all[0].must("systemctl", "enable", "--now", "zigbee2mqtt") // it is off on the others
					for _, m := range all {
						m.asPi(line)
					}
				case line == "sudo edgeraft locks":
					lab.Eventually(t, "the service runs on the first device, and the others wait", settleTime, func() error {
						if out := all[1].asPi(line); !regexp.MustCompile(`\nzigbee2mqtt +` + all[0].name() + ` .* ` + all[1].name() + `, ` + all[2].name()).MatchString(out) {
							return errors.New(out)
						}
						return nil
					})
					// The first device had the service, so its settings count.
					all[0].must("systemctl", "restart", "zigbee2mqtt")
					all[1].asPi("sudo edgeraft locks move zigbee2mqtt " + all[1].name())
					lab.Eventually(t, "the settings move with the service", settleTime, func() error {
						if text := all[1].must("cat", "/opt/zigbee2mqtt/data/configuration.yaml"); text != "from: "+all[0].name() {
							return errors.New(text)
						}
						return nil
					})
					for _, m := range all { // services expects no other service under a lock
						under := m.must("systemctl", "is-enabled", "edgeraft-service@zigbee2mqtt")
						m.must("edgeraft", "service", "remove", "--yes", "zigbee2mqtt") // the last one may still hear of the one before
						if after, _ := m.try("systemctl", "is-enabled", "zigbee2mqtt"); under != "enabled" || (after == "enabled") != (m == all[0]) {
							t.Errorf("on %s the service is %s under the lock, and then %s", m.name(), under, after)
						}
					}
				default:
					t.Errorf("the test has no case for the command %q", line)
				}
			}
			all[0].guard()
			services(t, all)
		})
	}
}

// asPi runs a command line as the user pi, in the home directory.
func (m *machine) asPi(line string) string {
	m.t.Helper()
	return m.must("runuser", "--login", "pi", "--command", line)
}

// paste runs a command line as pi on a terminal, and gives the invitation at the prompt.
func (m *machine) paste(line, invitation string) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), commandTime)
	defer cancel()
	answerPrompt(m.t, m.inside(ctx, "runuser", "--login", "pi", "--command", onTerminal(line)), invitation)
}

// onTerminal returns a command line that runs another one on a terminal.
func onTerminal(line string) string {
	return "script --quiet --return --command '" + line + "' /dev/null"
}

// answerPrompt runs the command join, and gives the invitation at the prompt.
func answerPrompt(t testing.TB, cmd *exec.Cmd, invitation string) {
	t.Helper()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	screen := bufio.NewReader(out)
	asked, err := screen.ReadString(')') // the prompt ends with "... it is not shown)"
	if err == nil {
		_, err = io.WriteString(in, invitation+"\n")
	}
	var rest bytes.Buffer
	_, _ = io.Copy(&rest, screen) // reading from a closed terminal returns an error
	if waited := cmd.Wait(); err != nil || waited != nil || strings.Contains(asked+rest.String(), "er1-") {
		t.Fatalf("%s: %v, %v: %s%s", strings.Join(cmd.Args, " "), err, waited, asked, rest.String())
	}
}

// guard checks that a compromised agent cannot change its configuration, and cannot make root read
// a file for it.
func (m *machine) guard() {
	m.t.Helper()
	if _, err := m.try("runuser", "-u", "edgeraft", "--", "sh", "-c", "echo >>/etc/edgeraft/edgeraft.toml || mv /etc/edgeraft/edgeraft.toml /etc/edgeraft/x"); err == nil {
		m.t.Error("the agent's user may change the configuration")
	}
	out, _ := m.try("env", "EDGERAFT_TRANSPORTS=mqtt", "EDGERAFT_MQTT_BROKERS=mqtt://127.0.0.1:1", "EDGERAFT_MQTT_USER=x",
		"EDGERAFT_MQTT_PASSWORD_FILE=/etc/shadow", "edgeraft", "doctor") // exit code 1: the broker is unreachable
	if !strings.Contains(out, "the agent may not read a file") {
		m.t.Errorf("doctor of root with a password file that only root may read: %s", out)
	}
}
