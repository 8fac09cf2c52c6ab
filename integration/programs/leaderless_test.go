package programs

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

func socketRefuses(a *harness.Agent, call, code string) {
	a.T.Helper()
	answer := openSocket(a, call, "", nil)
	body, err := io.ReadAll(answer.Body)
	if err := errors.Join(err, answer.Body.Close(), harness.Lacking(string(body), code)); err != nil {
		a.T.Errorf("%s: %v", call, err)
	}
}

// Another device writes the keys while their programs are cut off: some before they expire, and some afterwards.
func TestPresenceReturnsWithItsNewestValue(t *testing.T) {
	t.Parallel()
	c := harness.ReleasedCluster(t, "")
	leader := c.AwaitLeader(c.Agents)
	attic := c.Others(leader)[0]
	writeOnly := grant(attic, "sensor", "--write blind/")
	var keys []string
	for _, when := range []string{"before", "after"} {
		attic.Run("present", "--ttl", "4s", "go/"+when, "starting")
		writeOnly.Run("present", "--ttl", "4s", "blind/"+when, "starting")
		startPython(attic, "with er.present('python/"+when+"', 'starting', ttl=4): signal.pause()")
		keys = append(keys, "go/"+when, "blind/"+when, "python/"+when)
	}
	for _, key := range keys {
		awaitPresence(leader, key, "starting")
	}
	from := leader.MustStatus().Node.Applied + 1
	c.Net.Isolate(attic.Number)
	for _, key := range keys {
		if strings.HasSuffix(key, "before") {
			leader.AwaitCLI("put", key, "busy")
		}
	}
	for _, key := range keys {
		if _, err := awaitExpiry(leader, key, from); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(key, "after") {
			leader.AwaitCLI("put", key, "busy")
		}
	}
	c.Net.Heal()
	for _, key := range keys {
		awaitPresence(leader, key, "busy")
	}
}

func TestProgramsWithoutALeader(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "node", "nodejs")
	const warning = "hears no leader"
	c := harness.ReleasedCluster(t, "")
	attic := c.Others(c.AwaitLeader(c.Agents))[0]
	present := attic.Run("present", "garden/pump", "on")
	dashboards := []*lab.Process{
		startPython(attic, "for change in er.watch('garden/'): print(change.key)"),
		lab.Start(t, lab.Command{Name: "garden.mjs", Args: []string{"node", "../../examples/node/garden.mjs"}, Env: attic.Env}),
	}
	for _, p := range dashboards {
		awaitOutput(t, p, "garden/pump")
	}
	attic.AwaitCLI("put", "valve", "open")
	attic.AwaitCLI("put", "valve", "shut")
	c.Net.Isolate(attic.Number)
	for _, p := range append(dashboards, present) {
		awaitOutput(t, p, warning)
	}

	attic.Proc.Kill()
	attic.Start()
	watch := startPython(attic, "next(er.watch('config/'))")
	locker := startPython(attic, "with er.lock('boiler', ttl=4): print('heating')")
	control := startPython(attic, `
from unittest import mock
with mock.patch('edgeraft._background.Background.call', side_effect=AssertionError('it waits for the cluster')):
    with er.present('alive/briefly', 'yes', wait=False): pass
with er.present('alive/attic', 'starting', wait=False):
    print('outdated:', er.read('valve', stale=True).no_leader)
    for key in '', 'once', 'once': print(er.queue('readings').put(21.5, outbox=True, idempotency_key=key))
    dropped = edgeraft.connect(timeout=10).queue('dropped')
    dropped.put(7, outbox=True)
    print('kept:', [job.value for job in dropped.jobs('outbox')], dropped.drop(state='outbox'))
    edgeraft.connect(timeout=120).put('alive/attic', 'ready')
    signal.pause()`)
	awaitOutput(t, control, "outdated: True")
	awaitOutput(t, control, "stale reads may miss newer values")
	awaitOutput(t, control, strings.Repeat("Queued(committed=False, id=None)\n", 3))
	awaitOutput(t, control, "kept: [7] 1")
	attic.Expect(0, warning, "get", "--stale", "valve")
	attic.Expect(1, warning, "get", "--stale", "missing")
	attic.Expect(0, warning, "list", "--stale")
	for _, name := range []string{"unused", "~session"} {
		socketRefuses(attic, "POST /v1/locks/"+name+"/acquire?priority=last&timeout=50ms", api.CodeNoLeader)
	}
	for _, mistake := range []string{"began=1", "as_of=1", "as_of=x&ephemeral=true", "as_of=1&ephemeral=true&if_index=0", "as_of=1&ephemeral=true&ttl=1m"} {
		socketRefuses(attic, "PUT /v1/kv/valve?lock=boiler&token=1&"+mistake, api.CodeBadRequest)
	}
	awaitOutput(t, watch, "stale=True")
	awaitOutput(t, locker, warning)

	c.Net.Heal()
	awaitPresence(attic, "alive/attic", "ready")
	awaitQueue(attic, api.Queue{Waiting: 2})
	awaitOutput(t, locker, "heating")
	awaitOutput(t, dashboards[1], "current again")
}
