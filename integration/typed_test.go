package integration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// expect runs a command, and checks its exit code and a part of its output.
func (a *agent) expect(code int, says string, args ...string) {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute*slowness)
	defer cancel()
	argv := a.commandLine(args...)
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH")}, a.env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) {
		a.t.Errorf("%q: %v: %s\nwant exit code %d and %q", args, err, out, code, says)
	}
}

// writeProgram leaves the writing to another process. A child that another test forks meanwhile would
// inherit the open file, and make it "text file busy".
func writeProgram(t *testing.T, path, content string) {
	t.Helper()
	cmd := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, path)
	cmd.Stdin = strings.NewReader(content)
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}

func loneAgent(t *testing.T) *agent {
	a := newAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off")
	a.start()
	a.must("init")
	return a
}

func TestTypedForms(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	a.expect(2, "the name is missing", "once", "--", "nice", "echo", "job")
	a.expect(2, "--timeout could be meant", "lock", "x", "echo", "--timeout", "5", "hi")
	a.expect(0, "--timeout 5 hi", "lock", "x", "--ttl", "1 min", "--", "echo", "--timeout", "5", "hi")
	a.expect(0, "hi", "lock", "y", "echo", "-n", "hi")
	a.expect(2, "My Backup", "lock", "--try", "My Backup", "--", "true")
	a.expect(2, "TTL", "lock", "--try", "--ttl", "1", "x", "--", "true")
	a.expect(2, "invalid virtual IP", "lock", "--ip", "10.77.0", "x", "--", "true")
	a.expect(2, "carriage return", "service", "add", "app", "--check", "/bin/ok\r")
	a.expect(0, "each device runs", "once", "--every", "0", "job", "--", "true")
	a.expect(0, "never expires", "put", "--ttl", "", "k", "v")
	a.expect(2, "minutes or months", "put", "--ttl", "1M", "k", "v")
	a.expect(2, "is a file", "sync", filepath.Join(a.dir, "edgeraft.toml"))
	a.expect(2, "my data'`", "sync", filepath.Join(a.dir, "my data"))
	err := a.client.DefineService(t.Context(), api.ServiceSpec{Name: "app", Units: []string{"app.service"}, TTLMS: 1000})
	if client.Code(err) != api.CodeBadRequest {
		t.Errorf("a service with a TTL of 1 s: %v", err)
	}

	folder := t.TempDir()
	target := filepath.Join(folder, "stick")
	link := filepath.Join(a.dir, "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	a.expect(1, "symbolic link", "backup", "--overwrite", link)
	writeFile(t, target, []byte("old"))
	a.expect(0, "Wrote", "backup", "--overwrite", link)
	a.expect(0, "is whole", "restore", "--check", target)

	a.run("sync", folder+"/")
	lab.Eventually(t, "the copy is found under the typed path", time.Minute*slowness, func() error {
		_, err := a.cli("", "files", "remove", folder+"/")
		return err
	})
}

func TestJobs(t *testing.T) {
	t.Parallel()
	a := loneAgent(t)
	script := filepath.Join(a.dir, "script")
	for job, flag := range map[string]string{"plain": "--retry=false", "retried": "--retry"} {
		writeProgram(t, script, "\x7fELF\x00")
		a.expect(1, script, "once", flag, job, "--", script)
		a.awaitFinding("job_failed", job)
		writeProgram(t, script, "echo ran\n")
		a.expect(0, "ran", "once", flag, job, "--", script)
		if screen, _ := a.cli("", "status"); strings.Contains(screen, "could not start") {
			t.Errorf("the finding outlasts a run: %s", screen)
		}
		a.expect(0, "", "once", flag, "--every", "1h", job, "--", "false")
		lab.Eventually(t, "a shorter interval counts", time.Minute*slowness, func() error {
			if out, err := a.cli("", "once", flag, "--every", "1s", job, "--", script); err != nil || out != "ran\n" {
				return fmt.Errorf("%q, %v", out, err)
			}
			return nil
		})
	}
}

func TestEqualNames(t *testing.T) {
	t.Parallel()
	c := quietCluster(t, "EDGERAFT_NAME=raspberrypi")
	a := c.agents[0]
	status, err := a.status()
	if err != nil {
		t.Fatal(err)
	}
	label := "raspberrypi (" + format.ShortID(status.Node.ID) + ")"
	a.expect(0, "no device is preferred: ambiguous name", "lock", "--prefer", "raspberrypi", "x", "--", "true")
	a.run("lock", "mosquitto", "--", "sleep", "1000")
	c.awaitScreens(`mosquitto +running +` + regexp.QuoteMeta(label))
	a.expect(0, label, "locks")
	a.expect(2, "give the ID", "locks", "move", "mosquitto", "RaspberryPi")
	a.expect(0, "mosquitto runs on "+label, "locks", "move", "mosquitto.service", status.Node.ID)
}
