package web

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/browser"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/history"
)

func down(kind string, ago, length time.Duration) history.Span {
	return history.Span{Kind: kind, From: since(ago), Until: since(ago - length)}
}

// badNight returns a cluster with many findings, in which mosquitto failed for a minute eight hours ago.
func badNight() *testCluster {
	h := moved(three())
	h.Past.Gaps = []history.Span{down(api.OutageNoQuorum, 3*hour, 40*minute)}
	h.Past.Down["mosquitto"] = []history.Span{down(api.OutageFailing, 8*hour, minute), down(api.OutageNoHolder, 3*hour, 41*minute)}
	h.Past.Down["home-assistant"] = []history.Span{down("stopped", hour, 50*minute)}
	for i := range 8 {
		h.Past.Down["zigbee2mqtt"] = append(h.Past.Down["zigbee2mqtt"], down(api.OutageStarting, time.Duration(13-i)*minute, time.Second))
		h.Status.Queues = append(h.Status.Queues, api.Queue{Name: fmt.Sprint("camera-", i), Waiting: 12, Running: 1, Failed: 2, Workers: 1, OldestMS: 300_000})
	}
	h.Status.Queues[7].Name = "photos<b>"
	h.FailedJobs = map[string][]FailedJob{"camera-0": {{ID: 1<<60 + 1, ExitCode: 3}, {ID: 18}}, "camera-1": {{ID: 20, ExitCode: 127}}}
	h.Status.Outbox.Queues = []api.OutboxQueue{{Name: "readings", Jobs: 40}}
	h.health.Reports = []health.Report{{Device: "attic", Code: "storage_kept", Text: "The storage of attic was damaged, and has healed."}}
	return h
}

// blackout returns a cluster whose devices all started five hours ago.
func blackout() *testCluster {
	h := newTestCluster("cellar", "attic", "kitchen").lock("mosquitto", "cellar", 5*hour)
	h.Past.Since = since(5 * hour)
	h.Past.Blackout = true
	return h
}

func checkBadNight(t *testing.T, p *browser.Page) {
	t.Helper()
	p.Look(360, false)
	p.Await(testTimeout, "mosquitto: failing")
	for _, claim := range []string{
		`/Wed 18:27\s+mosquitto: failing for 1m0s/.test($('outages').innerText)`,
		`/Wed 23:27\s+The cluster had no quorum for 40m0s. mosquitto: down for 41m0s/.test($('outages').innerText)`,
		`[...document.querySelectorAll('#services li')].map(row => row.querySelectorAll('.out').length).join() === '0,2,9'`,
		`[...document.querySelectorAll('#services .out')].every(mark => mark.offsetWidth >= 4)`,
		`document.querySelector('#services li .idle').textContent === 'stopped'`,
		`/photos<b>\s+12 waiting, 1 running, 2 failed, 1 worker, oldest 5 min[^]*readings\s+40 in the outbox/.test($('queues').innerText)`,
		`/Job 1152921504606846977 failed with exit code 3.\s+Job 18 failed without an exit code.[^]*127.\s+1 more failed/.test($('queues').innerText)`,
		`getSelection().selectAllChildren($('find').querySelector('code')), getSelection() + '' === data.findings[0].next`,
		`/camera-1/.test($('rest').innerText) && /problems below/.test($('find').innerText)`,
		`/has healed/.test($('past').innerText) && !/has healed/.test($('rest').innerText)`,
	} {
		if p.Eval(claim) != "true" {
			t.Errorf("not true: %s", claim)
		}
	}
	p.Eval(`getSelection().removeAllRanges(), true`)
}

func checkTroubleStandsOut(t *testing.T, p *browser.Page, source *testSource) {
	t.Helper()
	for name, claim := range map[string]string{
		"eleven": `/failing/.test(document.querySelector('#services li').innerText)`,
		"quorum": `data.answer.level = 'wait', show(), $('answer').className === 'look'`,
	} {
		state := states()[name]
		source.set(state.cluster)
		p.Await(testTimeout, state.answer)
		if p.Eval(claim) != "true" {
			t.Errorf("%s: not true: %s", name, claim)
		}
	}
}
