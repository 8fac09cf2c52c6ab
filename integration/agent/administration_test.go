package agent

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

func TestDemotedMemberGetsNoVoteUntilPromoted(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	one, three := c.Agents[0], c.Agents[2]
	one.AwaitCLI("members", "demote", three.Name())
	// Each write is a round of the leader, after which it could give the vote back.
	for range 20 {
		one.AwaitCLI("put", "door", "open")
		if members := one.AwaitCLI("members", "list", "--json"); !strings.Contains(members, `"role":"learner"`) {
			t.Fatalf("the demoted member votes: %s", members)
		}
	}
	one.AwaitCLI("members", "promote", three.Name())
	c.AwaitMembers()
}

func TestDeviceIsAdministeredByScript(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	a := harness.NewAgent(t, lab.New(t, 1), 1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_METRICS_LISTEN=127.0.0.1:7522")
	expect := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
	if err := seal.WriteKeyFile(filepath.Join(a.Dir, "cluster.key"), seal.NewKey(), false); err != nil {
		t.Fatal(err)
	}
	a.Start()
	a.AwaitFinding("looking_for_cluster")
	expect(curl(a, "--retry", "5", "--retry-connrefused", "http://127.0.0.1:7522/metrics"), `edgeraft_finding{code="looking_for_cluster"`)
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
	expect(a.Must("log", "dump"), `"key":"door"`)
	expect(a.Must("recover", "--show", "--json"), `"id":"`+was)
	expect(a.Must("recover", "--yes", "--cluster-id", was), "a cluster of its own")
	a.Start()
	expect(a.AwaitCLI("get", "door"), "open")
}
