package systemd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// fakeUnit is a unit of a fakeSystemd.
type fakeUnit struct {
	state
	properties map[string]any
	processes  int
	startsAs   string // "ACTIVE/SUB" after a start
	jobResult  string
	refusal    error // of a start
}

func (u *fakeUnit) become(activeAndSub string) {
	u.Active, u.Sub, _ = strings.Cut(activeAndSub, "/")
}

// fakeSystemd answers the calls of a Manager, and finishes each job at once. Every unit exists.
type fakeSystemd map[string]*fakeUnit

func newFakeSystemd(t *testing.T) (fakeSystemd, *Manager) {
	marksDir = t.TempDir()
	changes = failover.ChangeLock(filepath.Join(t.TempDir(), "lock"))
	waitingUnits = func() []string { return nil }
	f := fakeSystemd{}
	m := new(Manager)
	m.answer = func(path dbus.ObjectPath, method string, args []any) *dbus.Call {
		call := f.answer(path, method, args)
		if strings.HasSuffix(method, "tartUnit") && m.receiver != nil {
			name := args[0].(string)
			m.receiver(&dbus.Signal{Name: busName + ".Manager.JobRemoved", Body: []any{uint32(1), dbus.ObjectPath("job"), name, cmp.Or(f.unit(name).jobResult, "done")}})
		}
		return call
	}
	return f, m
}

func (f fakeSystemd) unit(name string) *fakeUnit {
	if f[name] == nil {
		none := []string{}
		f[name] = &fakeUnit{
			state:    state{Name: name, Load: "loaded", Active: "active", Sub: "running", Path: dbus.ObjectPath(name)},
			startsAs: "active/running",
			properties: map[string]any{
				"Type": "simple", "Result": "success", "ExecMainCode": int32(0), "ExecMainStatus": int32(0), "InvocationID": []byte{0},
				"ExecMainStartTimestampMonotonic": uint64(0), "ExecMainExitTimestampMonotonic": uint64(0), "FragmentPath": "", "DropInPaths": none,
				"ConditionResult": true, "ConditionTimestampMonotonic": uint64(0), "ActiveExitTimestampMonotonic": uint64(0),
				"PartOf": none, "Wants": none, "Requisite": none,
				"Requires": none, "BindsTo": none, "RequiredBy": none, "RequisiteOf": none, "BoundBy": none, "ConsistsOf": none,
			},
		}
	}
	return f[name]
}

func (f fakeSystemd) answer(path dbus.ObjectPath, method string, args []any) *dbus.Call {
	reply := func(body any) *dbus.Call { return &dbus.Call{Body: []any{body}} }
	switch method[strings.LastIndex(method, ".")+1:] {
	case "ListUnitsByNames":
		return reply([]state{f.unit(args[0].([]string)[0]).state})
	case "Get":
		if value, ok := f.unit(string(path)).properties[args[1].(string)]; ok {
			return reply(value)
		}
	case "GetUnitProcesses":
		return reply(make([]process, f.unit(args[0].(string)).processes))
	case "StartUnit", "RestartUnit":
		u := f.unit(args[0].(string))
		if isListener(u.Name) && u.properties["ExecStop"] == nil {
			break
		}
		if u.refusal != nil {
			return &dbus.Call{Err: u.refusal}
		}
		u.properties["InvocationID"] = fmt.Append(nil, stamp())
		u.properties["ConditionTimestampMonotonic"] = stamp()
		u.become(u.startsAs)
		return reply("job")
	case "StartTransientUnit":
		u := f.unit(args[0].(string))
		for _, s := range args[2].([]setting) {
			u.properties[s.Name] = s.Value.Value()
		}
		u.become(u.startsAs)
		return reply("job")
	case "StopUnit":
		f.stop(args[0].(string))
		return reply("job")
	}
	return &dbus.Call{Err: errors.New("the fake does not know this call")}
}

func (f fakeSystemd) stop(name string) {
	if !f.unit(name).down() {
		f.unit(name).properties["ActiveExitTimestampMonotonic"] = stamp()
	}
	f.unit(name).become("inactive/dead")
	for other, u := range f {
		if slices.Contains(u.properties["PartOf"].([]string), name) {
			f.stop(other)
		}
		if upheld, _ := u.properties["Upholds"].([]string); slices.Contains(upheld, name) && !u.down() {
			f.unit(name).become("active/exited")
		}
	}
	for _, dependent := range f.unit(name).properties["RequiredBy"].([]string) {
		f.stop(dependent)
	}
}

// stamp returns a time that is later than all before it.
func stamp() uint64 {
	for before := monotonic(); ; {
		if now := monotonic(); now > before {
			return now
		}
	}
}

func unitFile(t *testing.T, text string) string {
	path := filepath.Join(testenv.ShortDir(t), "unit")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
