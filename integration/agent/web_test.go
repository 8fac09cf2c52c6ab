package agent

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/browser"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// A browser with the status page shows that a device dies and that its service moves. The device
// returns and receives the past events from the others.
func TestWebPage(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	net := lab.New(t, 3)
	c := &harness.Locked{Cluster: &harness.Cluster{T: t, Net: net}, Wrappers: map[*harness.Agent]*lab.Process{}, File: filepath.Join(t.TempDir(), "runs")}
	if err := runs.Create(c.File); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.Agents = append(c.Agents, harness.NewAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	harness.DetectRaces(c.Agents...)
	c.Form()
	for _, a := range c.Agents {
		c.StartWrapper(a)
	}
	p := browser.Open(t, "ip", "netns", "exec", net.Namespace(1))
	p.Look(1440, false)
	if got := curl(c.Agents[0], "http://10.77.0.1:7521/"); got != " 000" {
		t.Errorf("before `edgeraft web` the page answers %s", got)
	}
	var page api.Page
	if err := json.Unmarshal([]byte(c.Agents[0].Must("web", "--json")), &page); err != nil || len(page.Links) != 2 || page.Alone != "" {
		t.Fatalf("%+v, %v", page, err)
	}
	link := func(a *harness.Agent) string {
		return strings.Replace(page.Links[0], net.Addr(1), net.Addr(a.Number), 1)
	}
	owner, first := c.Owner(0)
	viewer := c.Others(owner)[0]
	for { // on a busy machine the lock may move while the page loads
		p.Visit(link(viewer))
		p.Await(60*time.Second*harness.Slowness, "3 devices, and 1 service runs.")
		before := owner
		if owner, first = c.Owner(0); owner == before {
			break
		}
		viewer = c.Others(owner)[0]
	}
	died := time.Now()
	owner.Proc.Kill()
	c.Wrappers[owner].Kill()
	silent := p.Await(60*time.Second*harness.Slowness, "No word from "+owner.Name())
	moved := p.Await(60*time.Second*harness.Slowness, "boiler moved from "+owner.Name()+" to ")
	shown := runs.Now()
	next, successor := c.Owner(first.First())
	t.Logf("the page shows the silent device %v after its death, and the moved service %v after its start (%v after the death)",
		silent.Sub(died).Round(time.Millisecond), (shown - successor.First()).Round(time.Millisecond), moved.Sub(died).Round(time.Millisecond))
	if faults := p.Faults(); len(faults) > 0 {
		t.Errorf("the page has errors: %s", strings.Join(faults, "\n"))
	}

	owner.Start()
	lab.Eventually(t, owner.Name()+" has the page again", 60*time.Second*harness.Slowness, func() error {
		if got := curl(viewer, "http://"+net.Addr(owner.Number)+":7521/"); !strings.HasSuffix(got, " 200") {
			return errors.New(got)
		}
		return nil
	})
	p.Visit(link(owner))
	p.Await(60*time.Second*harness.Slowness, "boiler moved from "+owner.Name()+" to "+next.Name())
	readOnly(c, page, owner)
}

// readOnly checks the answers of the page's address with and without a token.
func readOnly(c *harness.Locked, page api.Page, at *harness.Agent) {
	c.T.Helper()
	url, token := "http://"+c.Net.Addr(at.Number)+":7521", "Authorization: Bearer "+page.Token
	for _, q := range []struct {
		args []string
		want string
	}{
		{[]string{url + "/metrics", "--header", token}, " 200"},
		{[]string{url + "/metrics"}, " 401"},
		{[]string{url + "/v1/view", "--header", token + "x"}, " 401"},
		{[]string{url + "/v1/kv/key", "--header", token, "--request", "PUT", "--data", "value"}, " 405"},
		{[]string{url + "/v1/kv/key", "--header", token}, " 404"},
		{[]string{url + "/v1/view", "--header", token, "--header", "Host: evil.example"}, " 403"},
	} {
		if got := curl(at, q.args...); !strings.HasSuffix(got, q.want) {
			c.T.Errorf("%q: %.300s, want%s", q.args, got, q.want)
		}
	}
}
