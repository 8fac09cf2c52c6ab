package alarm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/test/household"
)

type faults = []household.Fault

var everyService = household.Services

func warns(device string, services []string, w api.ServiceWarning) household.Fault {
	return household.Fault{Device: device, Services: services, Warning: w}
}

func notReady(services []string, w api.ServiceWarning) household.Fault {
	return household.Fault{Device: household.Standby, Services: services, Warning: w, State: api.ProgramNotReady}
}

func absent(device string) household.Fault { return household.Fault{Device: device, Absent: true} }

func signed(one message) string {
	return map[bool]string{false: "+", true: "-"}[one.Over] + one.Code
}

func TestGibberishChangesNoAlarm(t *testing.T) {
	decide := func(words household.Words) (all []string) {
		var leader choice
		household.Play(household.RandomScenes(20), words, func(s api.Status, at time.Time) {
			for _, one := range leader.lead(s, at) {
				all = append(all, fmt.Sprintln(at.Unix(), one.Over, household.Decided(one.Finding)))
			}
		})
		return all
	}
	want := decide(household.Plain)
	if len(want) < 40 {
		t.Errorf("%d alarms prove little", len(want))
	}
	for _, words := range household.Gibberish {
		if got := decide(words); !slices.Equal(got, want) {
			t.Errorf("%v\nwant:\n%v", got, want)
		}
	}
}

// Each story is told by this release, by an earlier one, and by both in turn.
func TestOneCauseForManyServices(t *testing.T) {
	const holder, standby = household.Holder, household.Standby
	old := func(device string, services []string) household.Fault {
		return warns(device, services, household.OldSupervisor)
	}
	dockerOff := warns(holder, everyService, household.DockerOff)
	failing := household.Fault{Device: holder, Services: everyService[:5], Warning: household.DockerOff, State: api.ServiceFailing}
	full := faults{warns(standby, everyService, household.NoRoom), notReady(everyService, household.NoRoom)}
	unfreezable := warns(holder, everyService[:1], household.Unfreezable)
	broker := faults{{Device: holder, Report: household.NoBroker}, {Device: standby, Report: household.NoBroker}}
	for name, c := range map[string]struct {
		story    []faults
		findings string // the longest list
		alarms   string
	}{
		"an upgrade": {
			[]faults{{old(holder, everyService[:1])}, {old(holder, everyService), old(standby, everyService)}, {old(standby, everyService[9:])}},
			"service_warning", "+service_warning-service_warning",
		},
		"Docker is off":            {[]faults{{dockerOff}, {dockerOff}}, "service_warning", "+service_warning-service_warning"},
		"services fail without it": {[]faults{{dockerOff, failing}}, "service_warning service_failing", "+service_failing-service_failing"},
		"they fail later": {
			[]faults{{dockerOff}, {dockerOff, failing}}, "service_warning service_failing", "+service_warning+service_failing-service_warning-service_failing",
		},
		"it is off on a standby": {
			[]faults{{notReady(everyService[:2], household.DockerOff)}, {notReady(everyService, household.DockerOff)}}, "no_standby", "+no_standby-no_standby",
		},
		"a disk fills up": {[]faults{full, append(faults{{Device: standby, Report: household.DiskLow}}, full...)}, "data_stuck", "+data_stuck-data_stuck"},
		"a disk fills up on a standby that is not ready": {
			[]faults{{notReady(everyService, household.DockerOff)}, full, {}}, "no_standby", "+no_standby+data_stuck-no_standby-data_stuck",
		},
		"the standby is absent": {[]faults{{absent(standby)}}, "member_missing no_standby", "+member_missing-member_missing"},
		"the broker is off":     {[]faults{broker, broker[1:]}, "mqtt_disconnected", "+mqtt_disconnected-mqtt_disconnected"},
		"two queues": {
			[]faults{{{Queue: "101"}}, {{Queue: "101"}, {Queue: "102"}}}, "queue_failed queue_failed", "+queue_failed+queue_failed-queue_failed-queue_failed",
		},
		"two causes in one place": {
			[]faults{{unfreezable}, {unfreezable}, {unfreezable, dockerOff}},
			"service_warning service_warning", "+service_warning+service_warning-service_warning-service_warning",
		},
	} {
		var scenes []household.Scene
		for _, faults := range c.story {
			scenes = append(scenes, household.Scene{Faults: faults})
		}
		if findings, alarms := play(scenes); findings != c.findings || alarms != c.alarms {
			t.Errorf("%s: findings %q and alarms %q, want %q and %q", name, findings, alarms, c.findings, c.alarms)
		}
	}
}

func play(scenes []household.Scene) (findings, alarms string) {
	var leader choice
	household.Play(scenes, household.Plain, func(s api.Status, at time.Time) {
		var codes []string
		for _, x := range s.Findings {
			if raisesAlarm(x) {
				codes = append(codes, x.Code)
			}
		}
		if len(codes) > len(strings.Fields(findings)) {
			findings = strings.Join(codes, " ")
		}
		for _, one := range leader.lead(s, at) {
			alarms += signed(one)
		}
	})
	return findings, alarms
}

func TestAbsentHolderIsOneOutage(t *testing.T) {
	findings, alarms := play([]household.Scene{{Faults: faults{absent(household.Holder), notReady(everyService, household.Crash)}}})
	if findings != "member_missing service_down" || alarms != "+service_down-service_down" {
		t.Errorf("findings %q, alarms %q", findings, alarms)
	}
}

func TestAnAlarmIsNotOverWhileNobodyCanTell(t *testing.T) {
	for _, code := range []string{"single_point", "certificate_expires"} {
		problem := api.Finding{Code: code, Cause: code, Level: api.LevelLook}
		noBroker := api.Finding{Code: "mqtt_connecting", Level: api.LevelWait}
		var c choice
		at := time.Now()
		for i, step := range []struct {
			shown           api.Finding
			minutes, alarms int
		}{{problem, 1, 1}, {noBroker, 10, 0}, {api.Finding{}, 1, 0}, {problem, 1, 0}, {api.Finding{}, 1, 1}} {
			s := api.Status{Node: api.Node{ID: "a"}, Cluster: api.Cluster{Leader: "a"}, Findings: []api.Finding{step.shown}}
			var raised []message
			for range 60 * step.minutes {
				at = at.Add(time.Second)
				raised = append(raised, c.lead(s, at)...)
			}
			if len(raised) != step.alarms {
				t.Errorf("%s, step %d: %+v", code, i, raised)
			}
		}
	}
}

func TestTheRebootOfTheOnlyHolderEndsNoAlarm(t *testing.T) {
	alone := api.Finding{Code: "no_standby", Level: api.LevelLook, Cause: api.CauseNoOtherDevice, Subject: "b", Service: "x"}
	var leader choice
	at := time.Now()
	got := ""
	for _, step := range []struct {
		holder string
		runs   bool
	}{{api.MemberAlive, true}, {api.MemberRestarting, false}, {api.MemberAlive, false}, {api.MemberAlive, true}} {
		s := api.Status{Cluster: api.Cluster{Leader: "a"}, Members: []api.Member{{ID: "b", Name: "attic", State: step.holder}}}
		if step.runs {
			s.Services = []api.Service{{Name: "x", State: api.ServiceRunning}}
			s.Findings = []api.Finding{alone}
		}
		for range 60 {
			at = at.Add(time.Second)
			for _, one := range leader.lead(s, at) {
				got += signed(one)
			}
		}
	}
	if got != "+no_standby" {
		t.Errorf("%q", got)
	}
}
