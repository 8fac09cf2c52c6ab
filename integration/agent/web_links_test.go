package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func openPage(a *harness.Agent, args ...string) (page api.Page) {
	a.T.Helper()
	if err := json.Unmarshal([]byte(a.Must(append([]string{"web", "--json"}, args...)...)), &page); err != nil {
		a.T.Fatal(err)
	}
	return page
}

// readPage returns the answer of a device's page to a link, followed by its status.
func readPage(a *harness.Agent, page api.Page, path string) string {
	return curl(a, "--header", "Authorization: Bearer "+page.Token, fmt.Sprintf("http://127.0.0.1:%d%s", page.Port, path))
}

// awaitLink waits until a link gets a status on some devices. A closed port has the status 000.
func awaitLink(t *testing.T, page api.Page, status string, agents ...*harness.Agent) {
	t.Helper()
	for _, a := range agents {
		lab.Eventually(t, "the link gets "+status+" on "+a.Name(), 60*time.Second*harness.Slowness, func() error {
			if got := readPage(a, page, "/metrics"); !strings.HasSuffix(got, " "+status) {
				return errors.New(got[max(len(got)-200, 0):])
			}
			return nil
		})
	}
}

func TestWebLinksEndForGood(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	c := harness.ReleasedCluster(t, lab.LastRelease)
	released := openPage(c.Agents[0], "--port", "8080")
	for _, a := range c.Agents {
		a.Upgrade()
	}
	awaitLink(t, released, "200", c.Agents...)
	leader := c.AwaitLeader(c.Agents)
	alone := c.Others(leader)[0]
	if again := openPage(leader); again.Links[0][strings.LastIndex(again.Links[0], ":"):] != ":8080/#"+released.Token {
		t.Errorf("asking for the link again prints %s", again.Links)
	}
	backup := leader.Path("backup")
	leader.AwaitCLI("backup", backup)

	c.Net.Isolate(alone.Number)
	if said := leader.Must("web", "--off"); !strings.Contains(said, "no confirmation from "+alone.Name()+".") {
		t.Errorf("with a device that is cut off: %s", said)
	}
	second := openPage(leader)
	awaitLink(t, released, "401", c.Others(alone)...)
	c.Net.Heal()
	awaitLink(t, second, "200", c.Agents...)
	awaitLink(t, released, "401", alone)

	c.Net.Isolate(alone.Number)
	alone.Must("web", "--off")
	if got := readPage(alone, second, "/"); got != " 000" {
		t.Errorf("a device that is cut off goes on serving: %.100s", got)
	}
	alone.Proc.Kill()
	alone.Start()
	c.Net.Heal()
	awaitLink(t, second, "000", c.Agents...)

	leader.AwaitCLI("restore", "--yes", backup)
	third := openPage(leader)
	awaitLink(t, third, "200", c.Agents...)
	awaitLink(t, released, "401", c.Agents...)
	awaitLink(t, second, "401", c.Agents...)
	leader.AwaitCLI("members", "remove", "--if-needed", "--yes", alone.Name())
	awaitLink(t, third, "000", alone)
	if said := leader.Must("web", "--off"); !strings.Contains(said, "closed on all devices") {
		t.Error(said)
	}
}

func TestWebTokenReadsNoSecret(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "curl", "curl")
	const secret = "marked-secret"
	a := harness.LoneAgent(t)
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, "app.conf"), []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	a.Run("sync", folder)
	a.Run("lock", "--restart", "--check", "true "+secret, "boiler", "--", "sh", "-c", "sleep 1000", secret)
	a.Must("put", "wifi/password", secret)
	a.Must("put", "house/door", "closed")
	a.Must("queue", "put", "--attempts", "1", "photos", secret)
	a.Run("queue", "work", "photos", "--", "sh", "-c", "cat >&2; exit 3", secret)
	a.AwaitFinding("queue_failed")
	lab.Eventually(t, "the folder is saved, and the program runs", 60*time.Second*harness.Slowness, func() error {
		return errors.Join(harness.Lacking(a.Must("files"), folder), harness.Lacking(fmt.Sprint(a.MustStatus().Services), api.ServiceRunning))
	})
	paths := []string{
		"/v1/view", "/v1/status", "/metrics", "/healthz", "/readyz", "/v1/values", "/v1/values?filter=marked&open=wifi/password",
		"/v1/kv", "/v1/kv?prefix=wifi/", "/v1/kv?prefix=.edgeraft/", "/v1/kv?prefix=edgeraft/", "/v1/kv/wifi/password", "/v1/queues/photos", "/v1/backup",
	}
	for _, shown := range [][]string{nil, {"--show", "house/", "--show", ".", "--show", "e"}} {
		page := openPage(a, shown...)
		var all string
		for _, path := range paths {
			all += readPage(a, page, path) + "\n"
		}
		if strings.Contains(all, secret) || strings.Contains(all, "edgeraft/web") || strings.Contains(all, ".edgeraft/") {
			t.Errorf("with %q, the token reads:\n%s", shown, all)
		}
		if !strings.Contains(all, `"exit_code":3`) || strings.Count(all, "house/door") != 2*min(len(shown), 1) {
			t.Errorf("with %q, the token reads only:\n%s", shown, all)
		}
	}
	for _, prefix := range []string{"", ".edgeraft/files/", "house/#"} {
		a.Expect(2, "give the beginning of a key", "web", "--show", prefix)
	}
}
