package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

func TestTypedForms(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	a.Expect(2, "the name is missing", "once", "--", "nice", "echo", "job")
	a.Expect(2, "--timeout could be meant", "lock", "x", "echo", "--timeout", "5", "hi")
	a.Expect(0, "--timeout 5 hi", "lock", "x", "--ttl", "1 min", "--", "echo", "--timeout", "5", "hi")
	a.Expect(0, "hi", "lock", "y", "echo", "-n", "hi")
	a.Expect(2, "My Backup", "lock", "--try", "My Backup", "--", "true")
	a.Expect(2, "TTL", "lock", "--try", "--ttl", "1", "x", "--", "true")
	a.Expect(2, "invalid virtual IP", "lock", "--ip", "10.77.0", "x", "--", "true")
	a.Expect(2, "carriage return", "service", "add", "app", "--check", "/bin/ok\r")
	a.Expect(0, "each device runs", "once", "--every", "0", "job", "--", "true")
	a.Expect(2, "minutes or months", "put", "--ttl", "1M", "k", "v")
	a.Expect(2, "is a file", "sync", filepath.Join(a.Dir, "edgeraft.toml"))
	a.Expect(2, "my data'`", "sync", filepath.Join(a.Dir, "my data"))
	err := a.Client.DefineService(t.Context(), api.ServiceSpec{Name: "app", Units: []string{"app.service"}, TTLMS: 1000})
	if client.Code(err) != api.CodeBadRequest {
		t.Errorf("a service with a TTL of 1 s: %v", err)
	}

	folder := t.TempDir()
	target := filepath.Join(folder, "stick")
	link := filepath.Join(a.Dir, "link")
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	a.Expect(1, "symbolic link", "backup", "--overwrite", link)
	writeFile(t, target, []byte("old"))
	a.Expect(0, "Wrote", "backup", "--overwrite", link)
	a.Expect(0, "is whole", "restore", "--check", target)

	a.Run("sync", folder+"/")
	lab.Eventually(t, "the copy is found under the typed path", time.Minute*harness.Slowness, func() error {
		_, err := a.CLI("", "files", "remove", folder+"/")
		return err
	})
}

func TestJobs(t *testing.T) {
	t.Parallel()
	a := harness.LoneAgent(t)
	script := filepath.Join(a.Dir, "script")
	for job, flag := range map[string]string{"plain": "--retry=false", "retried": "--retry"} {
		harness.WriteProgram(t, script, "\x7fELF\x00")
		a.Expect(1, script, "once", flag, job, "--", script)
		a.AwaitFinding("job_failed", job)
		harness.WriteProgram(t, script, "echo ran\n")
		a.Expect(0, "ran", "once", flag, job, "--", script)
		if screen, _ := a.CLI("", "status"); strings.Contains(screen, "could not start") {
			t.Errorf("the finding outlasts a run: %s", screen)
		}
		a.Expect(1, "--every 1h", "once", flag, job, "--", "true")
		a.Expect(0, "ran already, on this device", "once", flag, "--every", "1h", job, "--", "false")
		lab.Eventually(t, "a shorter interval counts", time.Minute*harness.Slowness, func() error {
			if out, err := a.CLI("", "once", flag, "--every", "1s", job, "--", script); err != nil || out != "ran\n" {
				return fmt.Errorf("%q, %v", out, err)
			}
			return nil
		})
	}
}

func TestEqualNames(t *testing.T) {
	t.Parallel()
	c := harness.QuietCluster(t, "EDGERAFT_NAME=raspberrypi")
	a := c.Agents[0]
	status, err := a.Status()
	if err != nil {
		t.Fatal(err)
	}
	label := "raspberrypi (" + format.ShortID(status.Node.ID) + ")"
	a.Expect(0, "no device is preferred: ambiguous name", "lock", "--prefer", "raspberrypi", "x", "--", "true")
	a.Run("lock", "mosquitto", "--", "sleep", "1000")
	c.AwaitScreens(`mosquitto +running +` + regexp.QuoteMeta(label))
	a.Expect(0, label, "locks")
	a.Expect(2, "give the ID", "locks", "move", "mosquitto", "RaspberryPi")
	a.Expect(0, "mosquitto runs on "+label, "locks", "move", "mosquitto.service", status.Node.ID)
}
