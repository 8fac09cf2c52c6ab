package systemd

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// asPi runs a command line as the user pi, in the home directory.
func (m *Machine) asPi(line string) string {
	m.T.Helper()
	return m.must("runuser", "--login", "pi", "--command", line)
}

// paste runs a command line as pi on a terminal, and gives the invitation at the prompt.
func (m *Machine) paste(line, invitation string) {
	m.T.Helper()
	ctx, cancel := context.WithTimeout(m.T.Context(), commandTime)
	defer cancel()
	answerPrompt(m.T, m.Inside(ctx, "runuser", "--login", "pi", "--command", onTerminal(line)), invitation)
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
func (m *Machine) guard() {
	m.T.Helper()
	if _, err := m.try("runuser", "-u", "edgeraft", "--", "sh", "-c", "echo >>/etc/edgeraft/edgeraft.toml || mv /etc/edgeraft/edgeraft.toml /etc/edgeraft/x"); err == nil {
		m.T.Error("the agent's user may change the configuration")
	}
	out, _ := m.try("env", "EDGERAFT_TRANSPORTS=mqtt", "EDGERAFT_MQTT_BROKERS=mqtt://127.0.0.1:1", "EDGERAFT_MQTT_USER=x",
		"EDGERAFT_MQTT_PASSWORD_FILE=/etc/shadow", "edgeraft", "doctor") // exit code 1: the broker is unreachable
	if !strings.Contains(out, "the agent may not read a file") {
		m.T.Errorf("doctor of root with a password file that only root may read: %s", out)
	}
}
