package programs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// example is a block of code in a page, with its expected output from the next block.
type example struct {
	language, code string
	output         *regexp.Regexp // nil: the output is not compared
	endless        bool           // the example runs until the test ends it
	line           int
}

// examplesIn returns the code blocks of a page. A block "output" belongs to the block before it. In
// such a block, … stands for any text within a line. If … is the whole last line, the example is
// endless.
func examplesIn(page string) []example {
	var all []example
	var block []string
	language, began := "", 0
	for i, line := range strings.Split(page, "\n") {
		fence, isFence := strings.CutPrefix(line, "```")
		switch {
		case isFence && language == "":
			language, block, began = fence, nil, i+2
			if language == "" {
				language = "text"
			}
		case isFence && language == "output" && len(all) > 0:
			e, end := &all[len(all)-1], "\n?$"
			if e.endless = block[len(block)-1] == "…"; e.endless {
				block, end = block[:len(block)-1], "\n"
			}
			text := regexp.QuoteMeta(strings.Join(block, "\n"))
			e.output = regexp.MustCompile("^" + strings.ReplaceAll(text, "…", ".*") + end)
			language = ""
		case isFence:
			all = append(all, example{language: language, code: strings.Join(block, "\n"), line: began})
			language = ""
		case language != "":
			block = append(block, line)
		}
	}
	return all
}

// interpreters run an example, which is their last argument.
var interpreters = map[string][]string{
	"sh":     {"bash", "-c"},
	"python": {"python3", "-u", "-c"},
	"js":     {"node", "-e"},
	"go":     {"setpriv", "--pdeathsig", "KILL"}, // gets the program that compile has made
}

// preludes matches the lines that a reader types once per page. Other variables are not kept
// between blocks.
var preludes = regexp.MustCompile(`(?m)^(alias er=.*|import edgeraft|er = edgeraft.connect\(\))$`)

// TestExamples runs the examples of each page in order against an agent, and compares their output
// with the page. Each page has its own agent.
func TestExamples(t *testing.T) {
	if harness.Emulated() {
		t.Skip("not a matter of the processor")
	}
	for command, pkg := range map[string]string{"bash": "bash", "curl": "curl", "python3": "python3", "node": "nodejs", "jq": "jq"} {
		lab.NeedCommand(t, command, pkg)
	}
	for _, name := range pages(t) {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		examples := slices.DeleteFunc(examplesIn(string(text)), func(e example) bool { return interpreters[e.language] == nil })
		if len(examples) == 0 || filepath.Base(name) == "bridge.md" { // TestBridgePage runs those, with a broker
			continue
		}
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			a := harness.NewAgent(t, lab.New(t, 1), 1)
			a.Start()
			a.Must("init")
			awaitLeaderEvent(a)
			prelude := map[string]string{}
			for _, e := range examples {
				runExample(a, fmt.Sprintf("%s:%d", name, e.line), prelude[e.language], e)
				prelude[e.language] += strings.Join(preludes.FindAllString(e.code, -1), "\n") + "\n"
			}
		})
	}
}

// awaitLeaderEvent waits until the events name a leader, as they do on a reader's cluster. They may
// follow the answer of init.
func awaitLeaderEvent(a *harness.Agent) {
	a.T.Helper()
	ctx, cancel := context.WithTimeout(a.T.Context(), time.Minute)
	defer cancel()
	named := errors.New("a leader is named")
	err := a.Client.Events(ctx, func(e api.ClusterEvent) error {
		if e.Leader != "" {
			return named
		}
		return nil
	})
	if !errors.Is(err, named) {
		a.T.Fatalf("wait for an event that names a leader: %v", err)
	}
}

// shell defines the commands of the reader's device. It exits when a command fails.
var shell = `set -e
shopt -s expand_aliases
sudo() { "$@"; }
edgeraft() { setpriv --pdeathsig KILL %s "$@"; }
cd %q
`

// runExample runs an example as a reader would, in the network of the lab, which has no route out.
func runExample(a *harness.Agent, where, prelude string, e example) {
	a.T.Helper()
	if e.language == "sh" {
		prelude = fmt.Sprintf(shell, strings.Join(harness.Program, " "), a.Dir) + prelude
	}
	code := strings.ReplaceAll(prelude+e.code, "/run/edgeraft/edgeraft.sock", filepath.Join(a.Dir, "s"))
	if strings.HasPrefix(e.code, "#!") { // a script for the reader's own services: the test checks only its syntax
		code = "bash -n <<'END'\n" + e.code + "\nEND"
	}
	if e.language == "go" {
		code = compile(a, where, code)
	}
	var out harness.Collector
	p := a.Net.Start(a.Number, lab.Command{Name: where, Args: append(slices.Clone(interpreters[e.language]), code), Stdout: &out,
		Env: append([]string{"PYTHONPATH=../../python", "PYTHONDONTWRITEBYTECODE=1"}, a.Env...)})
	defer p.Kill()
	says := func() error {
		if e.output != nil && !e.output.MatchString(out.String()) {
			return fmt.Errorf("it prints\n%s\nand the page says %v", p.Log(), e.output)
		}
		return nil
	}
	if e.endless {
		lab.Eventually(a.T, where+" prints what the page says", time.Minute, says)
		return
	}
	if err := errors.Join(p.Wait(time.Minute), says()); err != nil {
		a.T.Fatalf("%s: %v\n%s", where, err, p.Log())
	}
}

// pages returns all pages for users.
func pages(t *testing.T) []string {
	t.Helper()
	found, err := filepath.Glob("../../docs/*/*.md")
	if err != nil || len(found) < 5 {
		t.Fatalf("%d pages: %v", len(found), err)
	}
	return append(found, "../../README.md", "../../docs/README.md", "../../ARCHITECTURE.md")
}
