package programs

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// debianPython has the modules of Debian's packages.
const debianPython = "/usr/bin/python3"

func needPython(t *testing.T) {
	t.Helper()
	if harness.Emulated() {
		t.Skip("not a matter of the processor")
	}
	lab.NeedCommand(t, "python3", "python3")
}

// python runs a script on a device with a module, and returns what it prints. Bank is the class of the example.
func python(a *harness.Agent, module, script string) string {
	a.T.Helper()
	cmd := exec.Command("python3", "-B", "-c", "import edgeraft\nfrom bank import Bank\ner = edgeraft.connect(timeout=120)\n"+script)
	cmd.Env = append(cmd.Environ(), append([]string{"PYTHONPATH=" + module + ":../../examples/bank"}, a.Env...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Sprintf("%v: %s", err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func pythonSays(a *harness.Agent, module, script, want string) {
	a.T.Helper()
	if got := python(a, module, script); !strings.Contains(got, want) {
		a.T.Errorf("%s on %s with %s printed %q, want %q", script, a.Name(), module, got, want)
	}
}

func TestRandomPythonPrograms(t *testing.T) {
	t.Parallel()
	needPython(t)
	module, err := filepath.Abs("../../python")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("python3", "-B", "../../python/tests/random_programs.py", harness.Program[0], "1", strconv.Itoa(*programSeeds))
	cmd.Env = append(cmd.Environ(), "PYTHONPATH="+module)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("runs: %s", out[strings.LastIndex(string(out), "{"):])
}

// TestPythonOutcomes runs the simulations of objects, and programs beside the last release and on old logs.
func TestPythonOutcomes(t *testing.T) {
	t.Parallel()
	needPython(t)
	env := []string{
		"PYTHONPATH=../../python:../../python/tests",
		harness.EnvBinary + "=" + harness.Program[len(harness.Program)-1],
		"EDGERAFT_TEST_LAST_BINARY=" + lab.ReleaseBinary(t, lab.LastRelease),
		"EDGERAFT_TEST_LAST_MODULE=" + lab.ReleaseModule(t, lab.LastRelease),
	}
	tests := lab.New(t, 1).Start(1, lab.Command{Name: "Python", Env: env,
		Args: []string{"python3", "-B", "-m", "unittest", "test_ledger", "test_simulation", "test_lazy_imports", "test_earlier"}})
	if err := tests.Wait(15 * time.Minute); err != nil {
		t.Errorf("%v\n%s", err, tests.Log())
	}
}

// Both modules work on one object, before, during and after a rolling upgrade from the last release.
func TestPythonModuleOfTheLastRelease(t *testing.T) {
	t.Parallel()
	needPython(t)
	old, present := lab.ReleaseModule(t, lab.LastRelease), "../../python"
	c := harness.ReleasedCluster(t, lab.LastRelease)
	const deposits = "bank = er.replicate('bank', Bank())\nprint('ann has', [bank.deposit('ann', 1) for _ in range(200)][-1])"
	balance := 0
	takeTurns := func() {
		for i, module := range []string{old, present, old} {
			balance += 200
			pythonSays(c.Agents[i], module, deposits, fmt.Sprint("ann has ", balance))
		}
	}
	takeTurns()
	for _, a := range c.Agents {
		a.Upgrade()
		takeTurns()
	}
	if o, err := c.Agents[0].Client.Object(t.Context(), "bank"); err != nil || len(o.Differing)+len(o.Stopped)+len(o.Unsure) > 0 {
		t.Errorf("%+v, %v", o, err)
	}
}

func TestPythonObjectOnADeviceAlone(t *testing.T) {
	t.Parallel()
	needPython(t)
	c := harness.ReleasedCluster(t, "")
	a := c.Agents[0]
	pythonSays(a, "../../python", "print('has', er.replicate('bank', Bank()).deposit('ann', 5))", "has 5")
	for _, each := range slices.Backward(c.Agents) {
		each.Proc.Terminate(30 * time.Second * harness.Slowness)
	}
	a.Start()
	pythonSays(a, "../../python", "print('has', er.replicate('bank', Bank(), stale=True).balance('ann'))", "has 5")
	c.Agents[1].Start()
	pythonSays(a, "../../python", fmt.Sprintf(`import os
bank = er.replicate('bank', Bank())
bank.deposit('ann', 1)
os.kill(%d, 9)
next(item for item in er.watch(progress=True) if item.kind == 'no_leader')
print('has', edgeraft.stale(bank).balance('ann'))`, c.Agents[1].Proc.PID()), "has 6")
}

// Each customer gets the balances 1, 2, 3 and so on, and no error, although the agent is killed.
func TestBankOnTheWeb(t *testing.T) {
	t.Parallel()
	needPython(t)
	lab.NeedCommand(t, debianPython, "python3-fastapi")
	servers := map[string]string{
		"gunicorn": "gunicorn --preload --workers 2 --timeout 0 --worker-class uvicorn.workers.UvicornH11Worker bank_web:preloaded --bind unix:",
		"uvicorn":  "uvicorn --loop uvloop --log-level warning bank_web:awaiting --uds=",
	}
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	a.Start()
	a.Must("init")
	var customers sync.WaitGroup
	var closing atomic.Bool
	var balances []*atomic.Int64
	defer customers.Wait()
	defer closing.Store(true)
	for name, command := range servers {
		socket := filepath.Join(t.TempDir(), "w")
		server := lab.Start(t, lab.Command{Name: name, Args: append([]string{debianPython, "-B", "-m"}, strings.Fields(command+socket)...),
			Env: append([]string{"PYTHONPATH=../../python:../../examples/bank:testdata"}, a.Env...)})
		if name == "gunicorn" {
			t.Cleanup(func() { server.Terminate(time.Minute) }) // its workers would outlive a kill
		}
		post := poster(socket)
		lab.Eventually(t, name+" answers", time.Minute, func() error { _, err := post("first"); return err })
		for i := range 4 {
			balance := new(atomic.Int64)
			balances = append(balances, balance)
			customers.Go(func() {
				for !closing.Load() {
					if got, err := post(fmt.Sprint(name, i)); got != fmt.Sprint(balance.Add(1)) {
						t.Errorf("deposit %d at %s: %q, %v", balance.Load(), name, got, err)
						closing.Store(true)
					}
				}
			})
		}
	}
	for kills := 0; ; kills++ {
		for _, balance := range balances {
			goal := balance.Load() + 20
			lab.Eventually(t, "more deposits", 2*time.Minute, func() error {
				if missing := goal - balance.Load(); missing > 0 && !closing.Load() {
					return fmt.Errorf("%d are missing", missing)
				}
				return nil
			})
		}
		if kills == 3 {
			break
		}
		a.Proc.Kill()
		a.Start()
	}
}

// poster returns a function that posts to the web server at a socket, on a new connection each time.
func poster(socket string) func(path string) (string, error) {
	web := http.Client{Timeout: 3 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		}}}
	return func(path string) (string, error) {
		answer, err := web.Post("http://bank/"+path, "", nil)
		if err != nil {
			return "", err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		return string(body), err
	}
}
