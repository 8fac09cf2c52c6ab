package services

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/service"
)

// archiveProject runs archiveScript with the Python of the device.
const archiveProject = `services:
  archive:
    image: lab/busybox
    command: [/usr/bin/python3, /project/archive.py, run, /config/db, /config/record, closes]
    network_mode: none
    volumes: [/srv/config:/config, /opt/archive:/project:ro, /usr:/usr:ro, /lib:/lib:ro, /lib64:/lib64:ro]
`

// smallFilesScript takes a folder and a count.
const smallFilesScript = `import os, sys
for n in range(int(sys.argv[2])):
    if n % 100 == 0:
        os.makedirs(f"{sys.argv[1]}/{n // 100}")
    with open(f"{sys.argv[1]}/{n // 100}/module-{n}.js", "w") as file:
        print("exports.n =", n, file=file)`

const (
	archiveScript = "../data/testdata/archive.py"
	cardRate      = 20e6 // bytes a second
)

// composeBench is a site whose first two devices have the service's folder and all state of edgeraft on a card.
type composeBench struct {
	*systemd.Site
	b       *testing.B
	release string
	cards   map[*systemd.Machine]*lab.Card
	figures []string
}

// BenchmarkCostCompose takes a Compose project with a large SQLite database and many files through first copy,
// move and power cut, on slow cards.
func BenchmarkCostCompose(b *testing.B) {
	eachRelease(b, func(b *testing.B, release string) {
		c := newComposeBench(b, release)
		one := c.Machines[0]
		two := c.Machines[1]
		voter := c.Machines[2]

		began := time.Now()
		one.Says("edgeraft service add archive --compose /srv/archive/compose.yaml --data /srv/config")
		c.await("s-start", began, one, nil)
		began = time.Now()
		two.Says("systemd-run edgeraft service add archive") // it shows the first copy until its end
		first := c.await("s-first-copy", began, one, two)

		began = time.Now()
		agent := voter.Client()
		defer agent.Close()
		if _, err := agent.MoveLock(b.Context(), "archive", first.Standbys[0].Device); err != nil {
			b.Fatal(err)
		}
		moved := c.await("s-move", began, two, nil)
		c.checkMove(two)
		if now := c.await("s-ready-after-move", time.Now(), two, one); now.Token != moved.Token {
			b.Error("the new holder has lost its lease")
		}

		began = time.Now()
		c.Net.Unplug(two.Number, true)
		c.cards[two].Fail()
		two.Kill()
		c.await("s-failover", began, one, nil)
		c.cards[two].CutPower()
		c.PowerOn(two)
		c.cards[two].Throttle(cardRate) // the machine has a new control group
		c.await("s-ready-after-cut", time.Now(), one, two)

		for _, card := range c.cards {
			card.Throttle(0)
		}
		c.run("python3", archiveScript, "check", c.folder(one)+"/db")
		voter.Says("edgeraft service move archive " + two.Name()) // so that the check covers the repaired copy too
		c.run("python3", archiveScript, "check", c.folder(two)+"/db")
		c.run("diff", "--recursive", "--brief", c.folder(one)+"/files", c.folder(two)+"/files")
		c.run("sh", "-c", `test "$(find "$0" -type f -size 1 | wc -l)" = "$1"`, c.folder(two)+"/files", fmt.Sprint(smallFiles()))
	})
}

func smallFiles() int { return int(100_000 * *costScale) }

func newComposeBench(b *testing.B, release string) *composeBench {
	c := &composeBench{b: b, release: release, cards: map[*systemd.Machine]*lab.Card{}}
	b.ReportMetric(0, "ns/op")
	b.Cleanup(func() {
		if b.Failed() || b.Skipped() { // the testing package prints no metrics then
			fmt.Printf("%s did not finish: %s\n", b.Name(), strings.Join(c.figures, "; "))
		}
	})
	size := int64(4e9 * *costScale)
	c.Site = systemd.NewCustomSite(b, systemd.Newest, release, func(m *systemd.Machine) {
		if m.Number == 3 {
			return
		}
		card := lab.NewCard(b, b.TempDir(), 2048+int(4*size>>20))
		c.cards[m] = card
		for dir, inside := range map[string]string{"/config": "/srv/config", "/state": failover.DataDir, "/agent": "/var/lib/edgeraft"} {
			c.run("mkdir", card.Dir+dir)
			m.Command.Args = append(m.Command.Args, "--bind="+card.Dir+dir+":"+inside)
		}
	})
	c.run("python3", archiveScript, "make", c.folder(c.Machines[0])+"/db", fmt.Sprint(size))
	c.run("python3", "-c", smallFilesScript, c.folder(c.Machines[0])+"/files", fmt.Sprint(smallFiles()))
	for m, card := range c.cards {
		m.Write("/srv/archive/compose.yaml", archiveProject)
		m.Says("mkdir /opt/archive")
		m.Put(archiveScript, "/opt/archive/archive.py")
		card.DropCache()
		card.Throttle(cardRate)
	}
	return c
}

func (c *composeBench) folder(m *systemd.Machine) string { return c.cards[m].Dir + "/config" }

func (c *composeBench) run(args ...string) {
	c.b.Helper()
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		c.b.Fatalf("%s: %v: %.2000s", strings.Join(args, " "), err, out)
	}
}

func (c *composeBench) report(value float64, unit string) {
	c.b.ReportMetric(value, unit)
	c.figures = append(c.figures, fmt.Sprintf("%.4g %s", value, unit))
}

// await reports the seconds until the service runs on holder, and standby is ready unless it is nil. Then it
// empties the page cache, which would hide the reads of the next step.
func (c *composeBench) await(unit string, began time.Time, holder, standby *systemd.Machine) api.Service {
	c.b.Helper()
	among := []*systemd.Machine{holder}
	if standby != nil {
		among = append(among, standby)
	}
	for pace := time.Tick(100 * time.Millisecond); ; <-pace {
		status, err := c.Machines[2].Status()
		found, _ := service.Find(status.Services, "archive")
		switch took := time.Since(began); {
		case systemd.SteadyHolder(found, among) == holder && (standby == nil || c.hasVersion(found, began)):
			c.report(took.Seconds(), unit)
			for _, m := range among {
				c.run("dd", "if="+c.folder(m)+"/db", "iflag=nocache", "count=0")
			}
			return found
		case c.release != "" && took > *costReleaseLimit:
			c.figures = append(c.figures, fmt.Sprintf("gave up after %v on %s", *costReleaseLimit, unit))
			c.b.SkipNow()
		case took > *costLimit:
			c.b.Fatalf("not within %v: %s: %+v, %v", *costLimit, unit, found, err)
		}
	}
}

// hasVersion reports whether the only standby has a version from after this time. Until then it may be shown as
// ready for the data that it had before.
func (c *composeBench) hasVersion(found api.Service, after time.Time) bool {
	agent := c.Machines[2].Client()
	defer agent.Close()
	has, err := replica.Describe(c.b.Context(), agent, found.Name, found.Standbys[0].Device)
	return err == nil && has.Whole && has.Time.After(after)
}

// checkMove compares the program's end on the first holder with its start on m. All machines share one clock.
func (c *composeBench) checkMove(m *systemd.Machine) {
	c.b.Helper()
	var ended, started float64
	var had, has int
	lab.Eventually(c.b, "the program has recorded its start, its end and its next start", systemd.SiteTime, func() error {
		text, err := os.ReadFile(c.folder(m) + "/record")
		_, rest, _ := strings.Cut(string(text), "\n")
		_, unread := fmt.Sscanf(rest, "end %f %d\nstart %f %d\n", &ended, &had, &started, &has)
		return errors.Join(err, unread)
	})
	if has != had {
		c.b.Fatalf("the program has ended with %d commits, and started with %d", had, has)
	}
	c.report(started-ended, "s-down")
}
