package unit

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if IsExec(os.Args) {
		Exec(os.Args)
	}
	os.Exit(m.Run())
}

func unitOf(text string) *Unit {
	u := &Unit{Name: "zigbee", settings: settings{}}
	u.settings.read(text)
	return u
}

var testLock = Lock{Program: "/usr/bin/edgeraft", Socket: "/run/s", Group: "edgeraft"}

// The drop-in has the words of a unit's command lines unchanged.
func TestCommandLines(t *testing.T) {
	const wrapper, all = "ExecStart=/usr/bin/edgeraft lock --restart --socket=/run/s zigbee -- ", "/usr/bin/edgeraft unit-exec "
	for _, c := range []struct{ unit, want string }{
		{`ExecStart=/usr/bin/node index.js`, wrapper + `/usr/bin/node index.js`},
		{"ExecStart=/old\nExecStart=\nExecStart = /bin/a  $OPTS \"${B} c\" 'd \\' e' \\\n# comment\n  %i 100%%", wrapper + `/bin/a $OPTS "${B} c" 'd \' e' %i 100%%`},
		{`ExecStart=-/bin/a`, wrapper + `/bin/a`},
		{`ExecStart=:/bin/a $b`, wrapper + `/bin/a $$b`},
		{"User=pi\nExecStart=+/bin/a", strings.Replace(wrapper, "=", "=+", 1) + `/bin/a`},
		{"ExecStartPre=-/bin/a x ; /bin/b\nExecStart=/bin/c $D", wrapper + all + `[ExecStartPre] "-" /bin/a x [ExecStartPre] "" /bin/b [ExecStart] "" /bin/c $D`},
		{"KillSignal=SIGINT\nExecStart=/bin/c\nExecStop=/bin/kill $MAINPID", wrapper + all + `[KillSignal] SIGINT [ExecStart] "" /bin/c [ExecStop] "" /bin/kill $$MAINPID`},
		{"Type=forking\nPIDFile=/run/c.pid\nKillMode=control-group\nExecStart=/bin/c", wrapper + all + `[Type] forking [PIDFile] /run/c.pid [ExecStart] "" /bin/c`},
		{"ExecStart=/usr/bin/podman run --cgroups=split -d a", wrapper + all + `[Type] forking [ExecStart] "" /usr/bin/podman run --cgroups=split -d a`},
		{"User=pi\nExecStartPre=+/bin/a $b\nExecStart=/bin/c", "ExecStartPre=\nExecStartPre=+/bin/a $b\nExecStart=\n" + wrapper + `/bin/c`},
	} {
		text, err := unitOf("[Service]\n" + c.unit).DropIn(testLock)
		if err != nil || !strings.Contains(text, "\n"+c.want+"\n") {
			t.Errorf("%s\ngives %v\n%s\nwant %s", c.unit, err, text, c.want)
		}
	}
}

// systemd starts the wrapper again whenever it ends. Units that systemd makes from scripts in
// /etc/init.d may have RemainAfterExit=yes. The unit of MySQL has RestartPreventExitStatus=1.
func TestWrapperIsRestarted(t *testing.T) {
	text, err := unitOf("[Service]\nRemainAfterExit=yes\nRestartPreventExitStatus=1\nExecStart=/bin/a").DropIn(testLock)
	if err != nil {
		t.Fatal(err)
	}
	s := settings{}
	s.read("[Service]\nRemainAfterExit=yes\nRestartPreventExitStatus=1\n" + text)
	if s.isOn("Service.RemainAfterExit") || s.last("Service.RestartPreventExitStatus") != "" || s.last("Service.Restart") != "always" {
		t.Errorf("the service may stay stopped:\n%s", text)
	}
}

// The program has exactly the rights of the unit.
func TestRightsForAddresses(t *testing.T) {
	l := testLock
	l.Address = true
	const rights = "CAP_NET_ADMIN CAP_NET_RAW\n"
	for unit, want := range map[string][]string{
		"":          {" zigbee -- /bin/a\n"},
		"User=pi\n": {"AmbientCapabilities=" + rights, " -- /usr/bin/setpriv --ambient-caps=-net_admin,-net_raw -- /bin/a\n"},
		"User=pi\nAmbientCapabilities=CAP_CHOWN CAP_NET_RAW\n":                          {" --ambient-caps=-net_admin -- /bin/a\n"},
		"User=pi\nAmbientCapabilities=CAP_NET_ADMIN\nAmbientCapabilities=CAP_NET_RAW\n": {" zigbee -- /bin/a\n"},
		"CapabilityBoundingSet=\n": {"CapabilityBoundingSet=" + rights},
	} {
		text, err := unitOf("[Service]\n" + unit + "ExecStart=/bin/a").DropIn(l)
		for _, part := range want {
			if err != nil || !strings.Contains(text, part) {
				t.Errorf("%sgives %v\n%s\nwithout %s", unit, err, text, part)
			}
		}
	}
}

func TestRefusals(t *testing.T) {
	for text, want := range map[string]string{
		"ExecStart=/usr/bin/docker run a":                  "Docker",
		"ExecStart=/bin/sh -c 'docker run a'":              "Docker",
		"ExecStart=/usr/bin/podman run a":                  "--cgroups=split",
		"Type=oneshot\nExecStart=/bin/a":                   "edgeraft once",
		"BusName=org.a\nExecStart=/bin/a":                  "D-Bus",
		"RootDirectory=/srv\nExecStart=/bin/a":             "socket",
		"ExecStart=@/bin/a b":                              "cannot run this command",
		"Type=notify\nExecStart=/bin/a\nExecStartPost=/b":  "ready",
		"User=pi\nExecStart=/bin/a\nExecStop=+/bin/b":      "more rights",
		"PrivateNetwork=true\nExecStart=/bin/a":            "network",
		"User=pi\nPrivateUsers=yes\nExecStart=/bin/a":      "addresses",
		"Type=simple\nExecStart=/bin/a\nExecStart=/bin/b ": "2 commands",
	} {
		l := testLock
		l.Address = true
		if _, err := unitOf("[Service]\n" + text).DropIn(l); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives %v, want %s", text, err, want)
		}
	}
}

// Exec runs all commands of a unit in their order, as systemd does.
func TestExec(t *testing.T) {
	file := filepath.Join(t.TempDir(), "written")
	sh := func(setting, script string) []string {
		return []string{"[" + setting + "]", "", "sh", "-c", script, file}
	}
	daemon := `(trap 'echo ended >>"$0"; exit 7' USR1; echo started; while :; do sleep 0.01; done) & echo $! >"$0.pid"`
	for name, main := range map[string][]string{
		"simple":  sh("ExecStart", `trap 'echo ended >>"$0"; exit 7' USR1; echo started; while :; do sleep 0.01; done`),
		"forking": append([]string{"[Type]", "forking", "[PIDFile]", file + ".pid"}, sh("ExecStart", daemon)...),
	} {
		args := append([]string{execName, "[KillSignal]", "SIGUSR1"}, sh("ExecStartPre", `echo pre >"$0"`)...)
		for _, more := range [][]string{
			main, sh("ExecStartPost", `[ -e /proc/$MAINPID ] && echo post >>"$0"`), sh("ExecStop", `kill -0 "$1" && echo stop >>"$0"`),
			{"$MAINPID"}, sh("ExecStopPost", `echo stoppost >>"$0"`),
		} {
			args = append(args, more...)
		}
		// The PID file of an earlier run may name a process of another program.
		if err := os.WriteFile(file+".pid", []byte(strconv.Itoa(os.Getpid())), 0o600); err != nil {
			t.Fatal(err)
		}
		var stderr bytes.Buffer
		cmd := exec.CommandContext(t.Context(), "/proc/self/exe", args...)
		cmd.Stderr = &stderr
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		if line, err := bufio.NewReader(out).ReadString('\n'); line != "started\n" {
			t.Errorf("%s: the program writes %q, %v", name, line, err)
		}
		for written := ""; !strings.Contains(written, "post"); <-time.After(time.Millisecond) {
			text, _ := os.ReadFile(file)
			written = string(text)
		}
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		text, err := os.ReadFile(file)
		if want := "pre\npost\nstop\nended\nstoppost\n"; string(text) != want || err != nil || cmd.ProcessState.ExitCode() != 7 {
			t.Errorf("%s: exit code %d, written %q (%v), want %q; %s", name, cmd.ProcessState.ExitCode(), text, err, want, &stderr)
		}
	}
}
