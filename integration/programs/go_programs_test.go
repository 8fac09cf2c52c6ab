package programs

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
)

// counterBuild is testdata/counter.go after an edit.
type counterBuild struct {
	binary string
	step   int
}

// count runs a build, and returns the sums that it prints, and its log.
func count(a *harness.Agent, b counterBuild, replay string, args ...string) (sums []int, log string) {
	cmd := exec.Command(b.binary, append([]string{a.Path("s")}, args...)...)
	cmd.Env = append(cmd.Environ(), replay)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, _ := cmd.Output() // it may kill itself
	for field := range strings.FieldsSeq(string(out)) {
		sum, _ := strconv.Atoi(field)
		sums = append(sums, sum)
	}
	return sums, stderr.String()
}

// Real builds take turns on three devices, through kills of the program and of its agent. A start has the sum
// that the last caller saw, or fails for a reason, with a way out that works.
func TestEditedGoPrograms(t *testing.T) {
	t.Parallel()
	if harness.Emulated() {
		t.Skip("not a matter of the processor")
	}
	c := harness.ReleasedCluster(t, "")
	source, err := os.ReadFile("testdata/counter.go")
	if err != nil {
		t.Fatal(err)
	}
	edited := func(old, edit string, step int) counterBuild {
		return counterBuild{compile(c.Agents[0], "counter", strings.Replace(string(source), old, edit, 1)), step}
	}
	builds := []counterBuild{edited("", "", 1), edited("counter: ", "rebuilt: ", 1), edited("step   = 1", "step = 10", 10)}
	wayOut := regexp.MustCompile(`EDGERAFT_REPLAY=\S+`)
	for seed, kind := range []string{"small", "large"} {
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		seen := 0
		last := builds[0]
		wasCut := false
		refusals := 0
		for run := range *programSeeds {
			a := c.Agents[random.IntN(3)]
			b := builds[random.IntN(3)]
			commands := []string{"p", "pppp", "c", "pc", "cpp", "pcc"}[random.IntN(6)]
			victims := [][]string{nil, {"0"}, {strconv.Itoa(a.Proc.PID()), "0"}}[random.IntN(3)]
			args := append([]string{kind, commands}, victims...)
			sums, log := count(a, b, "", args...)
			unrecorded := wasCut && b != last
			differs := kind != "small" && b.step != last.step
			for round := 0; wayOut.MatchString(log); round++ {
				refusals++
				if round > 0 || !(unrecorded || differs) {
					t.Fatalf("%s, run %d is refused without a reason: %s", kind, run, log)
				}
				if random.IntN(2) == 0 {
					count(a, last, "", kind, "")
				} else if accepted, _ := count(a, b, wayOut.FindString(log), kind, ""); len(accepted) == 1 {
					seen = accepted[0]
				}
				sums, log = count(a, b, "", args...)
			}
			if len(sums) != 1+len(commands) || sums[0] != seen {
				t.Fatalf("%s, run %d has the sums %v, and the last caller saw %d: %s", kind, run, sums, seen, log)
			}
			seen = sums[len(commands)]
			last = b
			if wasCut = len(victims) == 2; wasCut {
				_ = a.Proc.Wait(10 * time.Second * harness.Slowness) // it reports the signal
				a.Start()
			}
		}
		t.Logf("%s: %d refusals in %d runs", kind, refusals, *programSeeds)
	}
}
