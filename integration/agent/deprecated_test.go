package agent

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// The same script runs with the command line of release 0.1, which is a real client of the old routes and
// fields, and with today's. The agents are today's.
func TestScriptForFirstRelease(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	one, two, three := c.Agents[0], c.Agents[1], c.Agents[2]
	for _, one.Release = range []string{lab.ReleaseBinary(t, lab.FirstRelease), ""} {
		if why := one.AwaitCLI("why", "--json"); !strings.Contains(why, `"cause":"`) {
			t.Errorf("why prints %s", why)
		}
		one.AwaitCLI("status")
		one.AwaitCLI("members", "demote", three.Name())
		// Twenty refreshes are ten heartbeats, in each of which the leader could give the vote back.
		for _, line := range watchStatus(one, 20) {
			if !strings.Contains(line, `"role":"learner"`) {
				t.Fatalf("the demoted member votes: %s", line)
			}
		}
		one.AwaitCLI("members", "promote", three.Name())
		c.AwaitMembers()

		var rotated api.Setup
		if err := json.Unmarshal([]byte(one.Must("keygen", "--rotate", "--json")), &rotated); err != nil {
			t.Fatal(err)
		}
		two.Must("join", "--add", rotated.Key)
		one.Must("keygen", "--drop-old")
		for _, a := range c.Agents {
			awaitInvitation(a, rotated.Key)
		}
	}
}

// watchStatus returns the first lines of status --watch --json.
func watchStatus(a *harness.Agent, lines int) []string {
	var out harness.Collector
	watch := lab.Start(a.T, lab.Command{
		Name: "status --watch", Args: a.CommandLine("status", "--watch", "--interval", "100ms", "--json"), Env: a.Env, Stdout: &out,
	})
	defer watch.Kill()
	lab.Eventually(a.T, "status --watch refreshes", time.Minute*harness.Slowness, func() error {
		if n := len(out.Lines()); n < lines {
			return fmt.Errorf("%d lines", n)
		}
		return nil
	})
	return out.Lines()[:lines]
}

func awaitInvitation(a *harness.Agent, want string) {
	a.T.Helper()
	lab.Eventually(a.T, a.Name()+" has the invitation", time.Minute*harness.Slowness, func() error {
		key, err := seal.ReadKeyFile(filepath.Join(a.Dir, "cluster.key"))
		if err == nil && key.Text() != want {
			err = fmt.Errorf("it has %v", key.ID())
		}
		return err
	})
}

func TestDeviceSetUpAsForFirstRelease(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_METRICS_LISTEN=127.0.0.1:7522")
	expect := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
	keyFile := filepath.Join(a.Dir, "cluster.key")
	a.Must("keygen", "--out", keyFile)
	a.Fails([]string{"keygen", "--out", keyFile}, harness.ExitNo, "exists")
	a.Must("keygen", "--out", keyFile, "--force")
	a.Start()
	a.AwaitFinding("looking_for_cluster")
	expect(curl(a, "--retry", "5", "--retry-connrefused", "http://127.0.0.1:7522/metrics"), `edgeraft_warning{code="no_cluster"} 1`)
	expect(curl(a, "http://127.0.0.1:7522/v1/kv"), "404")

	for _, call := range [][]string{
		{"-X", "POST", "http://localhost/v1/init"},
		{"-d", `{"id":"abcdefghijklmnop"}`, "http://localhost/v1/members"},
		{"-X", "DELETE", "http://localhost/v1/members/abcdefghijklmnop"},
	} {
		call = append(call, "--include", "--unix-socket", filepath.Join(a.Dir, "s"))
		keyed := append([]string{"-H", "Idempotency-Key: k"}, call...)
		expect(curl(a, keyed...), "200 OK")
		expect(curl(a, keyed...), api.HeaderRepeated)
		expect(curl(a, call...), `"error"`)
	}
	a.Fails([]string{"members", "demote", a.Name()}, harness.ExitNo, "the last one")
	a.Must("put", "door", "open")
	if keys := a.Must("list"); strings.Contains(keys, "demoted") {
		t.Errorf("a refused demotion left a key: %s", keys)
	}

	was := harness.ClusterIDOf(t, a)
	a.Proc.Kill()
	expect(a.Must("log", "dump", "--json"), `"key":"door"`)
	expect(a.Must("recover", "--show", "--json"), `"cluster_id":"`+was)
	expect(a.Must("recover", "--yes", "--cluster-id", was), "a cluster of its own")
	key := a.Must("keygen")
	a.Must("join", "--add", key)
	a.Start()
	expect(a.AwaitCLI("get", "door"), "open")
	expect(a.Must("invite"), key)
}
