package alarm

import (
	"cmp"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

// lead is update on a leader whose ledger has room.
func (c *choice) lead(s api.Status, at time.Time) []message {
	return c.update(s, at, ledger{}.room(), ledger{}.room())
}

// withServices returns the status of a leader with the services x and y in these states.
func withServices(x, y string) api.Status {
	s := api.Status{Node: api.Node{ID: "a"}, Cluster: api.Cluster{Leader: "a"}}
	s.Services = []api.Service{{Name: "x", State: x}, {Name: "y", State: y}}
	for _, one := range s.Services {
		if one.State == api.ServiceFailing {
			s.Findings = append(s.Findings, api.Finding{Code: "service_failing", Level: api.LevelLook, Cause: "service_failing", Subject: one.Name, Service: one.Name, Text: one.Name + " is failing."})
		}
	}
	return s
}

func TestEachCrashLoopIsOneAlarm(t *testing.T) {
	var leader choice
	start := time.Now()
	for _, step := range []struct {
		second     int
		x, y, want string
	}{
		{0, "failing", "failing", ""},
		{5, "running", "failing", ""},
		{10, "failing", "failing", "+x+y"},
		{40, "starting", "failing", ""},
		{41, "running", "failing", ""},
		{42, "failing", "running", ""},
		{60, "failing", "running", "-y"},
	} {
		got := ""
		for _, one := range leader.lead(withServices(step.x, step.y), start.Add(time.Duration(step.second)*time.Second)) {
			got += map[bool]string{false: "+", true: "-"}[one.Over] + one.Service
		}
		if got != step.want {
			t.Errorf("at %d s: %q, want %q", step.second, got, step.want)
		}
	}
}

// situation is the status of a leader for some time.
type situation struct {
	lasts    time.Duration
	attic    string // its state, if it is not alive
	state    string // of the service, if it does not run
	standby  api.Standby
	findings []api.Finding
	restart  bool // the agent has just started
}

func TestOneCauseIsOneAlarm(t *testing.T) {
	look := func(code, device, name, text string) []api.Finding {
		cause := cmp.Or(map[string]string{"disk_low": api.CauseDiskFull, "data_stuck": api.CauseFolderMissing}[code], code)
		return []api.Finding{{Code: code, Level: api.LevelLook, Cause: cause, Subject: cmp.Or(name, device), Device: device, Service: name, Text: text}}
	}
	low := look("disk_low", "attic", "", "The disk of attic is nearly full.")
	missing := look("member_missing", "attic", "", "attic is missing.")
	alone := look("no_standby", "", "x", "x has no ready standby.")
	wear := func(name, size string) []api.Finding {
		return look("data_wear", "attic", name, name+" on attic: the copy writes "+size+" a day.")
	}
	stuck := func(first, devices string) []api.Finding {
		return look("data_stuck", first, "x", "x on "+devices+": the data is not copied: no folder.")
	}
	down := situation{lasts: time.Minute, state: api.ServiceStarting, findings: look("service_down", "", "x", "x runs on no device.")}
	outdated := situation{lasts: time.Minute, state: api.ServiceStarting, findings: look("data_outdated", "", "x", "x waits for its current data.")}
	copying := api.Standby{Data: &api.DataProgress{State: api.DataCatchingUp}}
	const minute = time.Minute
	for name, c := range map[string]struct {
		story []situation
		want  string
	}{
		"a number changes": {[]situation{{lasts: minute, findings: wear("x", "3000 MiB")}, {lasts: minute, findings: wear("x", "12 GiB")}}, "+data_wear-data_wear"},
		"names differ in a digit": {
			[]situation{{lasts: minute, findings: append(wear("1", "3 GiB"), wear("2", "3 GiB")...)}}, "+data_wear+data_wear-data_wear-data_wear",
		},
		"the disk fills up": {
			[]situation{{lasts: minute, findings: low}, {lasts: minute, findings: look("disk_full", "attic", "", "The disk of attic is full.")}}, "+disk_low-disk_low",
		},
		"a new leader lacks a report": {[]situation{{lasts: minute, findings: low}, {lasts: 3 * time.Second}, {lasts: minute, findings: low}}, "+disk_low-disk_low"},
		"a new leader has not missed it for long": {
			[]situation{{lasts: minute, findings: missing}, {lasts: 2 * minute, attic: api.MemberSilent}, {lasts: minute, findings: missing}}, "+member_missing-member_missing",
		},
		"its device reboots": {
			[]situation{{lasts: minute, findings: low}, {lasts: minute, attic: api.MemberRestarting}, {lasts: minute}, {lasts: minute, findings: low}}, "+disk_low-disk_low",
		},
		"the leader restarts": {[]situation{{lasts: minute, findings: low}, {lasts: minute, restart: true}, {lasts: minute, findings: low}}, "+disk_low-disk_low"},
		"it comes back":       {[]situation{{lasts: minute, findings: low}, {lasts: minute}, {lasts: minute, findings: low}}, "+disk_low-disk_low+disk_low-disk_low"},
		"the standby is away": {
			[]situation{{lasts: time.Hour, attic: api.MemberMissing, findings: append(missing, alone...)}, {lasts: minute, findings: alone}}, "+member_missing-member_missing",
		},
		"the devices get stuck one by one": {
			[]situation{
				{lasts: minute, findings: stuck("shed", "shed")},
				{lasts: time.Hour, standby: api.Standby{Cause: api.CauseFolderMissing}, findings: append(stuck("annex", "annex, attic and shed"), alone...)},
				{lasts: minute, findings: stuck("attic", "attic")},
			}, "+data_stuck-data_stuck",
		},
		"a stuck service fails": {
			[]situation{
				{lasts: minute, findings: stuck("attic", "attic")},
				{lasts: minute, state: api.ServiceFailing, findings: look("service_failing", "", "x", "x is failing.")},
				{lasts: minute, findings: stuck("attic", "attic")},
			}, "+data_stuck+service_failing-service_failing-data_stuck",
		},
		"the devices return one by one": {
			[]situation{
				{lasts: 2 * time.Second, findings: stuck("attic", "attic")},
				{lasts: minute, state: api.ServiceFailing, findings: look("service_failing", "", "x", "x is failing.")},
				outdated,
				{lasts: 3 * time.Second, findings: stuck("attic", "attic")},
			}, "+service_failing+data_outdated-service_failing-data_outdated",
		},
		"an outage changes its reason": {[]situation{down, outdated, down}, "+service_down-service_down"},
		// The story ends a minute later, which is before reportsAfter.
		"an outage ends with a restart": {[]situation{down, {lasts: 20 * time.Second, restart: true, state: api.ServiceStarting}}, "+service_down-service_down"},
		"an outage outlasts a restart":  {[]situation{down, {lasts: minute, restart: true, state: api.ServiceStarting}, down}, "+service_down-service_down"},
		"a service was stuck on a device that is off": {
			[]situation{
				{lasts: minute, state: api.ServiceStarting, findings: look("service_down", "attic", "x", "x is stuck on attic.")},
				{lasts: minute, attic: api.MemberMissing},
			}, "+service_down-service_down",
		},
		"the standby is removed": {
			[]situation{{lasts: time.Hour, attic: api.MemberMissing, findings: append(missing, alone...)}, {lasts: 3 * minute, findings: alone}},
			"+member_missing-member_missing+no_standby-no_standby",
		},
		"the standby returns and copies": {
			[]situation{{lasts: time.Hour, attic: api.MemberMissing, findings: append(missing, alone...)}, {lasts: 9 * minute, standby: copying, findings: alone}},
			"+member_missing-member_missing",
		},
		"the standby catches up":    {[]situation{{lasts: 5 * minute, standby: copying, findings: alone}}, ""},
		"the standby never does":    {[]situation{{lasts: time.Hour, standby: copying, findings: alone}}, "+no_standby-no_standby"},
		"the standby has no reason": {[]situation{{lasts: minute, findings: alone}}, "+no_standby-no_standby"},
	} {
		if got := alarmsOf(t, append(c.story, situation{lasts: minute, standby: api.Standby{Ready: true}})); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func alarmsOf(t *testing.T, story []situation) (got string) {
	var leader choice
	at := time.Now()
	for _, step := range story {
		if step.restart {
			file := memory{path: filepath.Join(t.TempDir(), "alarms.json")}
			stored := file.store(ledgers{Shared: ledger{Open: leader.open(false)}})
			before, err := file.load()
			if err := errors.Join(stored, err); err != nil {
				t.Fatal(err)
			}
			leader = choice{}
			leader.resume(before.Shared.Open, at)
		}
		step.standby.Device = "b"
		step.standby.DeviceName = "attic"
		s := api.Status{
			Node: api.Node{ID: "a"}, Cluster: api.Cluster{Leader: "a"}, Findings: step.findings,
			Members:  []api.Member{{ID: "b", Name: "attic", State: cmp.Or(step.attic, api.MemberAlive)}},
			Services: []api.Service{{Name: "x", State: cmp.Or(step.state, api.ServiceRunning), Standbys: []api.Standby{step.standby}}},
		}
		for end := at.Add(step.lasts); at.Before(end); at = at.Add(time.Second) {
			for _, one := range leader.lead(s, at) {
				got += map[bool]string{false: "+", true: "-"}[one.Over] + one.Code
			}
		}
	}
	return got
}
