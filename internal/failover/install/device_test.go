package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

// world is the agent and the systemd of the device "here". Its supervisor does at once what it is told.
type world struct {
	Agent // for the calls that no test expects
	*testing.T
	device *Device
	said   string
	calls  []string // that change systemd

	spec    *service.Spec
	holder  string
	runs    []string // the units that the supervisor has started here
	token   uint64
	active  map[string]bool
	refuses func(call string) bool

	dependents []systemd.Dependent
}

func newWorld(t *testing.T, active ...string) *world {
	w := &world{T: t, active: map[string]bool{}, refuses: func(string) bool { return false }}
	for _, unit := range active {
		w.active[unit] = true
	}
	w.device = NewDevice(w, func(format string, args ...any) { w.said += fmt.Sprintf(format+"\n", args...) })
	w.device.Systemd = w
	w.device.Root = failover.Root(t.TempDir())
	for _, dir := range []string{"/run", service.UnitDir + "/multi-user.target.wants"} {
		if err := os.MkdirAll(w.device.Root.Path(dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// add returns the error of `service add wiki`, or "".
func (w *world) add(o Options) string {
	w.said = ""
	w.calls = nil
	if err := w.device.Add(w.Context(), "wiki", o); err != nil {
		return err.Error()
	}
	return ""
}

// files returns the names and contents of all files of services.
func (w *world) files() (all string) {
	root := w.device.Root.Path("/etc")
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			text, _ := os.ReadFile(path) // a link leads out of the root
			all += strings.TrimPrefix(path, root) + "\n" + string(text)
		}
		return err
	})
	return all
}

// startRequest returns the text of the one file that each restart changes.
func (w *world) startRequest() string {
	text, _ := (&memory.File{Root: w.device.Root, Name: "wiki"}).LastRequest()
	return text
}

func (w *world) Socket() string { return w.device.Root.Path("/run") }

func (w *world) Service(context.Context, string, string) (api.ServiceOrder, error) {
	order := api.ServiceOrder{Device: "here"}
	if w.spec != nil {
		order.Spec = new(*w.spec)
	}
	return order, nil
}

func (w *world) Status(context.Context) (api.Status, error) {
	if w.spec == nil {
		return api.Status{}, nil
	}
	s := api.Service{Name: "wiki", Spec: w.spec, State: api.ServiceRunning, Device: w.holder, DeviceName: w.holder, Token: w.token}
	if w.holder != "here" && w.active[service.SupervisorUnit("wiki")] {
		s.Standbys = []api.Standby{{Device: "here", Ready: true, Differs: "it lacks /etc/x"}}
	}
	if w.holder == "here" && slices.Contains(w.runs, "broken.service") {
		s.State = api.ServiceFailing
		s.Detail = "exit code 7"
	}
	if slices.Contains(w.spec.Units, "slow.service") {
		s.State = api.ServiceStarting
	}
	return api.Status{Node: api.Node{ID: "here"}, Services: []api.Service{s}}, nil
}

func (w *world) Data(context.Context, string, string) (api.DataSet, error) {
	return api.DataSet{Device: "here", Holder: w.holder}, nil
}

func (w *world) DefineService(_ context.Context, spec api.ServiceSpec) error {
	if w.spec = &spec; spec.Stopped {
		w.holder = ""
	}
	return nil
}

func (w *world) DeleteService(context.Context, string) error {
	w.spec = nil
	return nil
}

func (w *world) MoveLock(context.Context, string, string) (api.Lock, error) { return api.Lock{}, nil }

func (w *world) Describe(_ context.Context, unit string) (systemd.Description, error) {
	if unit == "missing.service" {
		return systemd.Description{}, errors.New("there is no such unit")
	}
	return systemd.Description{Name: unit, EnabledBy: []string{unit}, Survey: failover.Survey{Active: w.active[unit]}}, nil
}

func (w *world) Dependents(context.Context, service.Spec) ([]systemd.Dependent, error) {
	return w.dependents, nil
}

func (w *world) do(call string) error {
	if w.refuses(call) {
		return errors.New("systemd refuses to " + call)
	}
	w.calls = append(w.calls, call)
	return nil
}

func (w *world) Start(_ context.Context, unit string) error {
	if err := w.do("start " + unit); err != nil {
		return err
	}
	if w.active[unit] = true; unit == service.SupervisorUnit("wiki") && w.holder != "attic" {
		w.holder = "here"
		w.runs = w.spec.Units
		w.token++
	}
	return nil
}

func (w *world) Stop(_ context.Context, unit string) error {
	w.active[unit] = false
	return w.do("stop " + unit)
}

func (w *world) StopListening(context.Context, string) error { return nil }

func (w *world) Enable(_ context.Context, unit string) error  { return w.do("enable " + unit) }
func (w *world) Disable(_ context.Context, unit string) error { return w.do("disable " + unit) }
func (w *world) Reload(context.Context) error                 { return w.do("reload") }

func (w *world) expect(got string, parts ...string) {
	w.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) || (part == "" && got != "") {
			w.Errorf("want %q in %q", part, got)
		}
	}
}

func (w *world) CallProgram(context.Context, string, string, string, []byte) ([]byte, error) {
	return nil, errors.New("no supervisor answers")
}
