package integration

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// The same script runs with the command line of release 0.1, which is a real client of the old routes and
// fields, and with today's. The agents are today's.
func TestScriptForFirstRelease(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	one, two, three := c.agents[0], c.agents[1], c.agents[2]
	for _, one.release = range []string{lab.ReleaseBinary(t, lab.FirstRelease), ""} {
		if why := one.awaitCLI("why", "--json"); !strings.Contains(why, `"cause":"`) {
			t.Errorf("why prints %s", why)
		}
		one.awaitCLI("status")
		one.awaitCLI("members", "demote", three.name())
		// Twenty refreshes are ten heartbeats, in each of which the leader could give the vote back.
		for _, line := range one.watchStatus(20) {
			if !strings.Contains(line, `"role":"learner"`) {
				t.Fatalf("the demoted member votes: %s", line)
			}
		}
		one.awaitCLI("members", "promote", three.name())
		c.awaitMembers()

		var rotated api.Setup
		if err := json.Unmarshal([]byte(one.must("keygen", "--rotate", "--json")), &rotated); err != nil {
			t.Fatal(err)
		}
		two.must("join", "--add", rotated.Key)
		one.must("keygen", "--drop-old")
		for _, a := range c.agents {
			a.awaitInvitation(rotated.Key)
		}
	}
}

// watchStatus returns the first lines of status --watch --json.
func (a *agent) watchStatus(lines int) []string {
	var out collector
	watch := lab.Start(a.t, lab.Command{
		Name: "status --watch", Args: a.commandLine("status", "--watch", "--interval", "100ms", "--json"), Env: a.env, Stdout: &out,
	})
	defer watch.Kill()
	lab.Eventually(a.t, "status --watch refreshes", time.Minute*slowness, func() error {
		if n := len(out.lines()); n < lines {
			return fmt.Errorf("%d lines", n)
		}
		return nil
	})
	return out.lines()[:lines]
}

func (a *agent) awaitInvitation(want string) {
	a.t.Helper()
	lab.Eventually(a.t, a.name()+" has the invitation", time.Minute*slowness, func() error {
		key, err := seal.ReadKeyFile(filepath.Join(a.dir, "cluster.key"))
		if err == nil && key.Text() != want {
			err = fmt.Errorf("it has %v", key.ID())
		}
		return err
	})
}

func TestDeviceSetUpAsForFirstRelease(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	a := newAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_METRICS_LISTEN=127.0.0.1:7522")
	expect := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
	keyFile := filepath.Join(a.dir, "cluster.key")
	a.must("keygen", "--out", keyFile)
	a.fails([]string{"keygen", "--out", keyFile}, exitNo, "exists")
	a.must("keygen", "--out", keyFile, "--force")
	a.start()
	a.awaitFinding("looking_for_cluster")
	expect(a.curl("--retry", "5", "--retry-connrefused", "http://127.0.0.1:7522/metrics"), `edgeraft_warning{code="no_cluster"} 1`)
	expect(a.curl("http://127.0.0.1:7522/v1/kv"), "404")

	for _, call := range [][]string{
		{"-X", "POST", "http://localhost/v1/init"},
		{"-d", `{"id":"abcdefghijklmnop"}`, "http://localhost/v1/members"},
		{"-X", "DELETE", "http://localhost/v1/members/abcdefghijklmnop"},
	} {
		call = append(call, "--include", "--unix-socket", filepath.Join(a.dir, "s"))
		keyed := append([]string{"-H", "Idempotency-Key: k"}, call...)
		expect(a.curl(keyed...), "200 OK")
		expect(a.curl(keyed...), api.HeaderRepeated)
		expect(a.curl(call...), `"error"`)
	}
	a.fails([]string{"members", "demote", a.name()}, exitNo, "the last one")
	a.must("put", "door", "open")
	if keys := a.must("list"); strings.Contains(keys, "demoted") {
		t.Errorf("a refused demotion left a key: %s", keys)
	}

	was := clusterIDOf(t, a)
	a.proc.Kill()
	expect(a.must("log", "dump", "--json"), `"key":"door"`)
	expect(a.must("recover", "--show", "--json"), `"cluster_id":"`+was)
	expect(a.must("recover", "--yes", "--cluster-id", was), "a cluster of its own")
	key := a.must("keygen")
	a.must("join", "--add", key)
	a.start()
	expect(a.awaitCLI("get", "door"), "open")
	expect(a.must("invite"), key)
}
