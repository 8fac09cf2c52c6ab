package programs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// recordingBroker prints each login, and refuses it as not authorized.
const recordingBroker = `
import socket
server = socket.create_server(("", 1884))
while True:
    with server.accept()[0] as client:
        print(client.recv(4096), flush=True)
        client.sendall(bytes([0x20, 3, 0, 0x87, 0]))
`

// The transport has the right password in a file, and Home Assistant's broker is another one. The bridge has
// a wrong password in its URL, so that the errors have a chance to quote it.
func TestPasswordsStayPrivate(t *testing.T) {
	t.Parallel()
	const inURL = "MARKED"
	net := lab.New(t, 2)
	b := harness.NewBroker(t, net, 2, true)
	harness.AppendTo(t, b.Path("conf"), "listener 1883\n")
	b.Start()
	lab.NeedCommand(t, "python3", "python3")
	var second harness.Collector
	net.Start(2, lab.Command{Name: "the second broker", Args: []string{"python3", "-c", recordingBroker}, Stdout: &second})
	a := harness.NewAgent(t, net, 1, append(b.Settings("udp,mqtt"), "EDGERAFT_LOG_LEVEL=debug")...)
	harness.AppendTo(t, a.Path("edgeraft.toml"), fmt.Sprintf(
		"home_assistant = 'mqtt://%s:1884'\nbridge.broker = 'mqtt://other:%s@%[1]s'\nbridge.propose = true\n", net.Addr(2), inURL))
	harness.FormOf(t, a)
	refused := a.AwaitFinding("home_assistant_failed")
	if !strings.Contains(refused.Detail, "no login for this broker; set home_assistant_user") {
		t.Errorf("the finding lacks the cure: %s", refused.Detail)
	}
	a.AwaitFinding("bridge_failed", "the login in its URL")
	doctor := a.Doctor().String()
	if !strings.Contains(doctor, "-> set home_assistant_user, home_assistant_password_file") {
		t.Errorf("doctor lacks the cure: %s", doctor)
	}
	seen := map[string]string{"the second broker": second.String(), "root's doctor": doctor, "the log": a.Proc.Log()}

	asNobody := a.AsNobody(t, 0) // it makes the file readable
	harness.Chmod(t, a.Path("s"), 0o666)
	a.AwaitFinding("settings_invalid", "other users can read")
	a.Fails([]string{"run"}, harness.ExitUsage, "chmod 6")
	seen["the status with the refusal"], _ = asNobody("", "status", "--json")
	harness.Chmod(t, a.Path("edgeraft.toml"), 0o600)
	if out, err := asNobody("", "put", "unread", "yes"); err != nil {
		t.Errorf("put needs the right to read the file: %v: %s", err, out)
	}
	for _, command := range []string{"status --verbose", "status --json", "why", "doctor", "history"} {
		seen[command], _ = asNobody("", strings.Fields(command)...) // the findings make them fail
	}
	for place, text := range seen {
		if len(text) < 20 || strings.Contains(text, inURL) || strings.Contains(text, harness.BrokerPassword) {
			t.Errorf("%s is empty, or shows a password: %s", place, text)
		}
	}
}
