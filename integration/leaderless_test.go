package integration

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// startPython runs a script in which er is connected to this agent.
func (a *agent) startPython(script string) *lab.Process {
	const head = "import edgeraft, os, signal, sys\ner = edgeraft.connect(timeout=120)\n"
	return lab.Start(a.t, lab.Command{Name: "python on " + a.name(), Args: []string{"python3", "-Buc", head + script},
		Env: append([]string{"PYTHONPATH=../python"}, a.env...)})
}

// awaitPresence waits until a key is ephemeral and has this value.
func (a *agent) awaitPresence(key, value string) {
	a.t.Helper()
	lab.Eventually(a.t, key+" is present", time.Minute*slowness, func() error {
		got, err := a.client.Get(a.t.Context(), key, client.GetOptions{})
		return errors.Join(err, lacking(fmt.Sprintf("%s %v", got.Value, got.Ephemeral), value+" true"))
	})
}

func (a *agent) socketRefuses(call, code string) {
	a.t.Helper()
	answer := a.openSocket(call, "", nil)
	body, err := io.ReadAll(answer.Body)
	if err := errors.Join(err, answer.Body.Close(), lacking(string(body), code)); err != nil {
		a.t.Errorf("%s: %v", call, err)
	}
}

// Another device writes the keys while their programs are cut off: some before they expire, and some afterwards.
func TestPresenceReturnsWithItsNewestValue(t *testing.T) {
	t.Parallel()
	c := releasedCluster(t, "")
	leader := c.awaitLeader(c.agents)
	attic := c.others(leader)[0]
	writeOnly := attic.grant("sensor", "--write blind/")
	var keys []string
	for _, when := range []string{"before", "after"} {
		attic.run("present", "--ttl", "4s", "go/"+when, "starting")
		writeOnly.run("present", "--ttl", "4s", "blind/"+when, "starting")
		attic.startPython("with er.present('python/" + when + "', 'starting', ttl=4): signal.pause()")
		keys = append(keys, "go/"+when, "blind/"+when, "python/"+when)
	}
	for _, key := range keys {
		leader.awaitPresence(key, "starting")
	}
	from := leader.mustStatus().Node.Applied + 1
	c.net.Isolate(attic.i)
	for _, key := range keys {
		if strings.HasSuffix(key, "before") {
			leader.awaitCLI("put", key, "busy")
		}
	}
	for _, key := range keys {
		if _, err := leader.awaitExpiry(key, from); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(key, "after") {
			leader.awaitCLI("put", key, "busy")
		}
	}
	c.net.Heal()
	for _, key := range keys {
		leader.awaitPresence(key, "busy")
	}
}

func TestProgramsWithoutALeader(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "node", "nodejs")
	const warning = "hears no leader"
	c := releasedCluster(t, "")
	attic := c.others(c.awaitLeader(c.agents))[0]
	present := attic.run("present", "garden/pump", "on")
	dashboards := []*lab.Process{
		attic.startPython("for change in er.watch('garden/'): print(change.key)"),
		lab.Start(t, lab.Command{Name: "garden.mjs", Args: []string{"node", "../examples/node/garden.mjs"}, Env: attic.env}),
	}
	for _, p := range dashboards {
		awaitOutput(t, p, "garden/pump")
	}
	attic.awaitCLI("put", "valve", "open")
	attic.awaitCLI("put", "valve", "shut")
	c.net.Isolate(attic.i)
	for _, p := range append(dashboards, present) {
		awaitOutput(t, p, warning)
	}

	attic.proc.Kill()
	attic.start()
	watch := attic.startPython("next(er.watch('config/'))")
	locker := attic.startPython("with er.lock('boiler', ttl=4): print('heating')")
	control := attic.startPython(`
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
	attic.expect(0, warning, "get", "--stale", "valve")
	attic.expect(1, warning, "get", "--stale", "missing")
	attic.expect(0, warning, "list", "--stale")
	for _, name := range []string{"unused", "~session"} {
		attic.socketRefuses("POST /v1/locks/"+name+"/acquire?priority=last&timeout=50ms", api.CodeNoLeader)
	}
	for _, mistake := range []string{"began=1", "as_of=1", "as_of=x&ephemeral=true", "as_of=1&ephemeral=true&if_index=0", "as_of=1&ephemeral=true&ttl=1m"} {
		attic.socketRefuses("PUT /v1/kv/valve?lock=boiler&token=1&"+mistake, api.CodeBadRequest)
	}
	awaitOutput(t, watch, "stale=True")
	awaitOutput(t, locker, warning)

	c.net.Heal()
	attic.awaitPresence("alive/attic", "ready")
	attic.awaitQueue(api.Queue{Waiting: 2})
	awaitOutput(t, locker, "heating")
	awaitOutput(t, dashboards[1], "current again")
}
