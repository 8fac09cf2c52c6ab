package programs

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// TestOpenAPIMatchesAnswers gets a success and an error from each operation of docs/openapi.yaml.
func TestOpenAPIMatchesAnswers(t *testing.T) {
	t.Parallel()
	a := harness.NewAgent(t, lab.New(t, 1), 1)
	c := newOpenAPIChecker(t, a)
	a.Start()
	c.ok("GET /healthz", "")
	c.ok("GET /v1/status", "")
	c.fails("GET /readyz", "", 503, "not_founded")
	a.Must("init")

	c.keys()
	c.locks()
	c.queues()
	c.objects()
	c.ok("GET /readyz", "")
	c.ok("GET /v1/status", "")
	for path, item := range c.doc.Paths.Map() {
		for method, op := range item.Operations() {
			if !c.succeeded[op] {
				t.Errorf("this test lacks a successful %s %s", method, path)
			}
			c.fails(method+" "+strings.NewReplacer("{", "", "}", "").Replace(path)+"?unknown=1", "", 400, "bad_request")
		}
	}

	commands := c.stream("GET /v1/watch?commands=true&from=1")
	commands("command")
	object := c.stream("GET /v1/objects/sum/follow")
	a.Proc.Terminate(time.Minute)
	commands("error")
	object("error")
}

func (c *openAPIChecker) keys() {
	c.ok("PUT /v1/kv/door?ttl=1h&if_index=0", "open")
	changes := c.stream("GET /v1/watch?current=true&progress=true")
	others := c.stream("GET /v1/watch?prefix=other&progress=true")
	c.ok("POST /v1/txn", `{"compare":[{"key":"a","index":0}],"else":[{"op":"delete","key":"a"}],
		"then":[{"op":"put","key":"a","value_base64":"/w=="},{"op":"put","key":"b","value":"","ttl":"1h"}]}`)
	c.ok("GET /v1/kv/door?consistency=stale", "")
	c.ok("GET /v1/kv?limit=2", "")
	c.ok("GET /v1/kv?prefix=other", "")
	c.ok("DELETE /v1/kv/a", "")
	c.fails("GET /v1/kv/a", "", 404, "not_found")
	c.fails("PUT /v1/kv/door?if_index=0", "", 409, "compare_failed")
	c.fails("PUT /v1/kv/door", strings.Repeat("x", 70_000), 413, "too_large")
	c.fails("GET /v1/watch?from=1000000", "", 409, "unknown_position")

	c.header = http.Header{api.HeaderKey: {"once"}}
	c.ok("POST /v1/propose", "water")
	c.ok("POST /v1/propose", "water")
	c.fails("POST /v1/propose", "weed", 409, "key_reused")
	c.header = http.Header{"Accept": {"text/event-stream"}}
	c.ok("GET /v1/watch", "")
	c.header = nil
	changes("present", "current", "put", "delete", "command")
	others("progress")
}

func (c *openAPIChecker) locks() {
	c.ok("GET /v1/locks", "")
	changes := c.stream("GET /v1/watch")
	token := fmt.Sprint("token=", c.ok("POST /v1/locks/pump/acquire?ttl=10m&priority=high", "")["token"])
	c.ok("POST /v1/locks/pump/renew?"+token, "")
	c.fails("POST /v1/locks/pump/acquire?wait=0s", "", 409, "lock_held")
	c.ok("PUT /v1/kv/pumping?ephemeral=true&lock=pump&"+token, "yes")
	c.ok("GET /v1/locks", "")
	c.ok("POST /v1/locks/pump/release?"+token, "")
	changes("expire")
	c.fails("POST /v1/locks/pump/renew?"+token, "", 409, "lock_lost")
	c.fails("DELETE /v1/kv/door?lock=pump&"+token, "", 409, "lock_lost")
	c.ok("POST /v1/locks/report/once?every=24h", "")
	c.fails("POST /v1/locks/report/once?every=24h", "", 409, "ran_lately")
}

func (c *openAPIChecker) queues() {
	const water = "POST /v1/queues/water"
	take := fmt.Sprint(water, "/take?lock=~a1&token=", c.ok("POST /v1/locks/~a1/acquire?ttl=10m", "")["token"])
	attempt := func() string {
		job := c.ok(take+"&wait=60s", "")["job"].(map[string]any)
		return fmt.Sprint("?id=", job["id"], "&receipt=", job["receipt"])
	}
	c.ok("GET /v1/queues", "")
	c.ok("GET /v1/queues/water", "")
	c.ok("POST /v1/queues/door/subscribe", "")
	c.ok("POST /v1/propose", "open")
	c.ok("GET /v1/queues/door", "")
	c.ok("GET /v1/queues", "")
	c.ok("POST /v1/queues/door/unsubscribe", "")
	c.ok(take, "")
	c.ok(water+"/put?attempts=1", "\xff")
	c.ok(water+"/put", "bed 3")
	c.ok("POST /v1/queues/readings/put?outbox=true", "21.5")
	c.ok("GET /v1/queues/readings/outbox?after=0", "")
	c.ok("DELETE /v1/queues/readings/outbox", "")
	first := attempt()
	c.ok(water+"/put?after=2h&within=10m&ordered=true", "bed 4")
	c.ok("GET /v1/queues/water?state=scheduled", "")
	c.ok(water+"/return"+first+"&started=false", "")
	second := attempt()
	c.ok(water+"/begin"+second, "")
	c.ok(water+"/watch"+second, "")
	c.fails(water+"/watch"+first+"&wait=60s", "", 409, "job_lost")
	c.fails(water+"/done"+first, "", 409, "job_lost")
	c.ok(water+"/fail"+second, "the tank is empty")
	c.ok("GET /v1/queues", "")
	c.ok("GET /v1/queues/water?limit=1", "")
	c.ok("GET /v1/status", "")
	c.ok(water+"/retry?state=failed", "")
	c.ok(water+"/done"+attempt(), "")
	c.ok(water+"/drop?state=waiting", "")
	const values = `{"values":[{"value":"bed 5"},{"value_base64":"/w=="}]}`
	c.ok("POST /v1/propose/batch", values)
	c.ok(water+"/put/batch", values)
	job := c.ok(take+"&wait=60s&batch=2", "")["jobs"].([]any)[0].(map[string]any)
	c.ok(fmt.Sprint(water, "/done?id=", job["id"], "&receipt=", job["receipt"], "&last=", job["last"]), "")
	c.fails(water+"/drop?id=1000000", "", 404, "not_found")
	c.fails(water+"/take?lock=~gone&token=1", "", 409, "lock_lost")
}

func (c *openAPIChecker) objects() {
	const sum = " /v1/objects/sum"
	add := func() (position string, number any) {
		at := c.ok("POST"+sum+"/append?version=1", "5")
		return fmt.Sprint("?lineage=", at["lineage"], "&number=", at["number"]), at["number"]
	}
	c.ok("GET /v1/objects", "")
	c.fails("GET"+sum, "", 404, "not_found")
	c.ok("PUT"+sum+"?version=1&encoding=text", "")
	c.ok("GET"+sum+"/writers", "")
	lines := c.stream("GET" + sum + "/follow?stored=true&build=one")
	lines("checkpoint", "current")
	position, number := add()
	lines("command")
	c.ok(fmt.Sprint("PUT", sum, "/wanted?whole=true&number=", number), "")
	lines("wanted")
	c.ok("PUT"+sum+"/checked"+position+"&sha256="+strings.Repeat("0", 64), "why")
	c.ok("PUT"+sum+"/checkpoint"+position, "5")
	lines("stored")
	c.fails("PUT"+sum+"/checkpoint"+position, "6", 409, "state_differs")
	position, _ = add()
	c.ok("PUT"+sum+"/writer"+position+"&build=one&has=seal&first=true&now=true", "ten")
	c.ok("PUT"+sum+"/seal"+position, "ten")
	c.ok("PUT"+sum+"/unsure", "power cut")
	c.ok("PUT"+sum+"/stopped", "unknown command")
	c.ok("GET"+sum+"/writers", "")
	c.ok("GET"+sum, "")
	c.ok("DELETE"+sum+"/stopped?all=true", "")
	c.ok("PUT"+sum+"?version=2&encoding=text", "")
	lines("version")
	c.fails("POST"+sum+"/append?version=1", "5", 409, "wrong_version")
	c.ok("PUT /v1/objects/spare", "")
	c.ok("GET /v1/objects", "")
	c.ok("DELETE /v1/objects/spare", "")
}
