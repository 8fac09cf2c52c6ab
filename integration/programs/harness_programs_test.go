package programs

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	firstBank     = "../../examples/bank/bank.py"
	bankWithFee   = "testdata/bank_with_fee.py"
	depositAmount = 10
)

// teller is a running bank program. It answers each line with one line.
type teller struct {
	proc    *lab.Process
	in, out *os.File
	answers *bufio.Reader
}

func startTeller(a *harness.Agent, script string) *teller {
	a.T.Helper()
	// The program opens the named pipe for writing too, so that its input never ends.
	pipe := filepath.Join(a.T.TempDir(), "in")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		a.T.Fatal(err)
	}
	in, err := os.OpenFile(pipe, os.O_RDWR, 0)
	if err != nil {
		a.T.Fatal(err)
	}
	out, printed, err := os.Pipe()
	if err != nil {
		a.T.Fatal(err)
	}
	a.T.Cleanup(func() { in.Close(); out.Close(); printed.Close() })
	proc := lab.Start(a.T, lab.Command{
		Name: "the bank on " + a.Name(), Args: []string{"sh", "-c", `exec python3 -B "$0" <>"$1"`, script, pipe},
		Env: append([]string{"PYTHONPATH=../../python:../../examples/bank"}, a.Env...), Stdout: printed,
	})
	return &teller{proc: proc, in: in, out: out, answers: bufio.NewReader(out)}
}

// ask returns the line with which the program answers.
func (p *teller) ask(line string) (string, error) {
	if err := p.out.SetReadDeadline(time.Now().Add(2 * time.Minute * harness.Slowness)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintln(p.in, line); err != nil {
		return "", err
	}
	answer, err := p.answers.ReadString('\n')
	return strings.TrimSpace(answer), err
}

// kill ends the program, and with it a call of ask.
func (p *teller) kill() {
	p.proc.Kill()
	p.out.Close()
}

// compile returns the program of a Go example. With an empty cache that may take longer than an example may run.
func compile(a *harness.Agent, where, code string) string {
	a.T.Helper()
	binary := filepath.Join(a.T.TempDir(), "main")
	source := binary + ".go"
	if err := os.WriteFile(source, []byte(code), 0o600); err != nil {
		a.T.Fatal(err)
	}
	build := exec.Command("go", "build", "-trimpath", "-o", binary, source)
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // shares the compiled packages with the agent
	if out, err := build.CombinedOutput(); err != nil {
		a.T.Fatalf("%s: %v\n%s", where, err, out)
	}
	return binary
}

// startPython runs a script in which er is connected to this agent.
func startPython(a *harness.Agent, script string) *lab.Process {
	const head = "import edgeraft, os, signal, sys\ner = edgeraft.connect(timeout=120)\n"
	return lab.Start(a.T, lab.Command{Name: "python on " + a.Name(), Args: []string{"python3", "-Buc", head + script},
		Env: append([]string{"PYTHONPATH=../../python"}, a.Env...)})
}

// awaitExactLines waits until a program has printed these lines and no others.
func awaitExactLines(t *testing.T, out *harness.Collector, want ...string) {
	t.Helper()
	lab.Eventually(t, fmt.Sprintf("the program prints %q", want), time.Minute, func() error {
		if got := out.String(); got != strings.Join(want, "\n")+"\n" {
			return fmt.Errorf("it has printed %q", got)
		}
		return nil
	})
}

var programSeeds = flag.Int("program-seeds", 10, "the number of random Python programs, and of starts of each Go program")

// pythons returns the commands that run the Python of each supported Debian release. The Python of
// another release runs from unpacked packages with its own libraries.
func pythons(t *testing.T) map[string][]string {
	t.Helper()
	lab.NeedCommand(t, "python3", "python3")
	found := map[string][]string{"of this machine": {"python3"}}
	for _, suite := range []string{"bullseye", "trixie"} {
		root := lab.DebianRoot(t, suite, "extract", "python3-minimal", "libpython3-stdlib")
		found[suite] = []string{
			"env", "PYTHONHOME=" + root + "/usr", fileIn(t, root, "lib/*/ld-linux*"), "--library-path",
			filepath.Dir(fileIn(t, root, "lib/*/libc.so.*")) + ":" + filepath.Dir(fileIn(t, root, "lib/*/libz.so.*")),
			fileIn(t, root, "bin/python3.*"),
		}
	}
	return found
}

// fileIn finds a file in a root file system, in / or in /usr.
func fileIn(t *testing.T, root, pattern string) string {
	t.Helper()
	for _, dir := range []string{root, filepath.Join(root, "usr")} {
		if files, err := filepath.Glob(filepath.Join(dir, pattern)); err == nil && len(files) > 0 {
			return files[0]
		}
	}
	t.Fatalf("%s has no %s", root, pattern)
	return ""
}
