package integration

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/browser"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/runs"
)

// curl runs curl in the network of a device, and returns the answer with its status.
func (a *agent) curl(args ...string) string {
	a.t.Helper()
	args = append([]string{"netns", "exec", a.net.Namespace(a.i), "curl", "--silent", "--max-time", "20", "--write-out", " %{http_code}"}, args...)
	out, _ := exec.Command("ip", args...).Output() // without a connection the status is 000
	return string(out)
}

// A browser with the status page shows that a device dies and that its service moves. The device
// returns and receives the past events from the others.
func TestWebPage(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	net := lab.New(t, 3)
	c := &locked{cluster: &cluster{t: t, net: net}, wrappers: map[*agent]*lab.Process{}, file: filepath.Join(t.TempDir(), "runs")}
	if err := runs.Create(c.file); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, net, i+1, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521", "EDGERAFT_TIMING_ELECTION=1s"))
	}
	detectRaces(c.agents...)
	c.form()
	for _, a := range c.agents {
		c.startWrapper(a)
	}
	p := browser.Open(t, "ip", "netns", "exec", net.Namespace(1))
	p.Look(1440, false)
	if got := c.agents[0].curl("http://10.77.0.1:7521/"); got != " 000" {
		t.Errorf("before `edgeraft web` the page answers %s", got)
	}
	var page api.Page
	if err := json.Unmarshal([]byte(c.agents[0].must("web", "--json")), &page); err != nil || len(page.Links) != 2 || page.Alone != "" {
		t.Fatalf("%+v, %v", page, err)
	}
	link := func(a *agent) string { return strings.Replace(page.Links[0], net.Addr(1), net.Addr(a.i), 1) }
	owner, first := c.owner(0)
	viewer := c.others(owner)[0]
	for { // on a busy machine the lock may move while the page loads
		p.Visit(link(viewer))
		p.Await(60*time.Second*slowness, "1 service runs on 3 devices.")
		before := owner
		if owner, first = c.owner(0); owner == before {
			break
		}
		viewer = c.others(owner)[0]
	}
	died := time.Now()
	owner.proc.Kill()
	c.wrappers[owner].Kill()
	silent := p.Await(60*time.Second*slowness, "No word from "+owner.name())
	moved := p.Await(60*time.Second*slowness, "boiler moved from "+owner.name()+" to ")
	shown := runs.Now()
	next, successor := c.owner(first.First())
	t.Logf("the page shows the silent device %v after its death, and the moved service %v after its start (%v after the death)",
		silent.Sub(died).Round(time.Millisecond), (shown - successor.First()).Round(time.Millisecond), moved.Sub(died).Round(time.Millisecond))
	if faults := p.Faults(); len(faults) > 0 {
		t.Errorf("the page has errors: %s", strings.Join(faults, "\n"))
	}

	owner.start()
	lab.Eventually(t, owner.name()+" has the page again", 60*time.Second*slowness, func() error {
		if got := viewer.curl("http://" + net.Addr(owner.i) + ":7521/"); !strings.HasSuffix(got, " 200") {
			return errors.New(got)
		}
		return nil
	})
	p.Visit(link(owner))
	p.Await(60*time.Second*slowness, "boiler moved from "+owner.name()+" to "+next.name())
	c.readOnly(page, owner)
}

// readOnly checks the answers of the page's address with and without a token.
func (c *locked) readOnly(page api.Page, at *agent) {
	c.t.Helper()
	url, token := "http://"+c.net.Addr(at.i)+":7521", "Authorization: Bearer "+page.Token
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
		if got := at.curl(q.args...); !strings.HasSuffix(got, q.want) {
			c.t.Errorf("%q: %.300s, want%s", q.args, got, q.want)
		}
	}
	at.must("web", "--off")
	for _, a := range c.agents {
		lab.Eventually(c.t, a.name()+" closes the page", 60*time.Second*slowness, func() error {
			if got := a.curl("http://" + c.net.Addr(a.i) + ":7521/"); got != " 000" {
				return os.ErrExist
			}
			return nil
		})
	}
}
