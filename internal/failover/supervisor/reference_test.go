package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
)

// relay is a cluster whose devices have a reference each. The ID of a device is its name.
type relay struct {
	t       *testing.T
	dir     string
	now     time.Time
	holder  string
	asker   string
	devices map[string]*reference // those that are on
}

func newRelay(t *testing.T) *relay {
	c := &relay{t: t, dir: t.TempDir(), now: time.Unix(1, 0), holder: "kitchen", devices: map[string]*reference{}}
	for _, name := range []string{"kitchen", "attic", "cellar"} {
		c.boot(name, "redis.service")
	}
	return c
}

func (c *relay) boot(device, unit string) {
	c.devices[device] = openReference(c, service.Spec{Name: "redis", Units: []string{unit}}, filepath.Join(c.dir, device), filepath.Join(c.dir, device+".proven"))
}

func (c *relay) Data(context.Context, string, string) (api.DataSet, error) {
	return api.DataSet{Device: c.asker, Holder: c.holder}, nil
}

func (c *relay) Members(context.Context) (api.Members, error) {
	return api.Members{Members: []api.Member{{ID: "kitchen", Name: "kitchen"}, {ID: "attic", Name: "attic"}}}, nil
}

func (c *relay) CallProgram(ctx context.Context, _, _, to string, request []byte) ([]byte, error) {
	if c.devices[to] == nil {
		return nil, errors.New("it is off")
	}
	return c.devices[to].serve(ctx, "", request)
}

func redis(version string) profile.Profile {
	return profile.Profile{Parts: []profile.Part{{Name: "redis.service", Program: profile.Program{Name: "redis", Version: version},
		Settings: []profile.Setting{{Name: "/etc/redis.conf", Sum: profile.Sum("password")}}}}}
}

// inspect does what an inspector does after a time, and returns the differences of the device.
func (c *relay) inspect(after time.Duration, device, version, state string) string {
	c.now = c.now.Add(after)
	r := c.devices[device]
	if device != c.holder {
		c.asker = device
		r.fetch(c.t.Context())
	}
	if err := r.note(c.now, redis(version), state, len(r.compare(redis(version))) == 0); err != nil {
		c.t.Fatal(err)
	}
	return r.compare(redis(version)).Summary()
}

func (c *relay) runWell(device, version string) {
	c.holder = device
	c.inspect(0, device, version, api.ServiceRunning)
	c.inspect(provenAfter, device, version, api.ServiceRunning)
}

func (c *relay) expect(got, want string) {
	c.t.Helper()
	if !strings.Contains(got, want) || (want == "" && got != "") {
		c.t.Errorf("got %q, want %q", got, want)
	}
}

func TestDifferenceOutlastsTheHolderAndAReboot(t *testing.T) {
	c := newRelay(t)
	const older = "an older redis (7) than kitchen (8)"
	c.runWell("kitchen", "8")
	c.expect(c.inspect(0, "attic", "7", api.ProgramStandby), older)
	c.expect(c.inspect(0, "cellar", "7", api.ProgramStandby), older)

	delete(c.devices, "kitchen")
	c.boot("attic", "redis.service")
	c.holder = "attic"
	c.inspect(0, "attic", "7", api.ServiceRunning)
	c.expect(c.inspect(time.Hour, "attic", "7", api.ServiceFailing), older)
	for range 2 { // the first question goes to the dead holder
		c.expect(c.inspect(0, "cellar", "7", api.ProgramStandby), older)
	}

	c.runWell("attic", "7")
	c.expect(c.inspect(0, "cellar", "7", api.ProgramStandby), "")
	c.boot("attic", "redis.service")
	c.expect(c.inspect(0, "attic", "6", api.ServiceStarting), "")
}

func TestChangeThatDoesNotRunIsNoModel(t *testing.T) {
	c := newRelay(t)
	c.runWell("kitchen", "8")
	c.expect(c.inspect(0, "attic", "8", api.ProgramStandby), "")
	c.boot("kitchen", "redis.service")
	c.inspect(0, "kitchen", "9", api.ServiceRunning)
	c.expect(c.inspect(0, "attic", "8", api.ProgramStandby), "")
	c.expect(c.inspect(0, "cellar", "8", api.ProgramStandby), "than kitchen (9)") // it has no better one
	c.inspect(soundAfter, "kitchen", "9", api.ServiceRunning)
	c.expect(c.inspect(0, "attic", "8", api.ProgramStandby), "than kitchen (9)")
}

func TestLastHolderOfAStoppedServiceStaysTheModel(t *testing.T) {
	c := newRelay(t)
	c.runWell("kitchen", "8")
	c.inspect(0, "attic", "8", api.ProgramStandby)
	c.holder = ""
	c.inspect(0, "kitchen", "7", api.ProgramStandby)
	c.expect(c.inspect(0, "attic", "7", api.ProgramStandby), "")
}

func TestProfileOfAnotherDefinitionDoesNotCount(t *testing.T) {
	c := newRelay(t)
	c.runWell("kitchen", "8")
	c.expect(c.inspect(0, "attic", "7", api.ProgramStandby), "older")
	c.boot("attic", "other.service")
	c.expect(c.inspect(0, "attic", "7", api.ProgramStandby), "")
}

func TestReferenceSparesTheCardAndHasNoPlainHash(t *testing.T) {
	c := newRelay(t)
	stored := func(version string) string {
		c.runWell("kitchen", version)
		c.inspect(0, "attic", "9", api.ProgramStandby)
		text, err := os.ReadFile(filepath.Join(c.dir, "attic"))
		if err != nil || strings.Contains(string(text), profile.Sum("password")[:16]) {
			t.Fatalf("%s, %v", text, err)
		}
		return string(text)
	}
	first := stored("7")
	if stored("8") != first {
		t.Error("a change without an effect was stored at once")
	}
	if stored("10") == first {
		t.Error("a change with an effect was not stored")
	}
}

func TestStoredReferenceOpens(t *testing.T) {
	c := newRelay(t)
	for text, want := range map[string]string{
		`{"format":1,"key":"a2V5","definition":"redis.service/","device":"d","holder":{"name":"shed","profile":{"parts":[{"kind":"unit","name":"x"}]}}}`: "its files lack x, which shed runs",
		`{"format":1,"key":`: "",
	} {
		if err := os.WriteFile(filepath.Join(c.dir, "attic"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c.boot("attic", "redis.service")
		c.expect(c.devices["attic"].compare(profile.Profile{}).Summary(), want)
	}
}

func TestWeighingOfDifferences(t *testing.T) {
	conf := profile.Difference{Weight: profile.Unequal, Text: "conf"}
	file := profile.Difference{Weight: profile.CannotStart, Subject: "/a b", Text: "file"}
	data := profile.Difference{Weight: profile.OtherData, Text: "data"}
	if r := weigh("x", profile.Differences{conf}, false); r.problem != nil || r.differs != "conf" {
		t.Errorf("%+v", r)
	}
	if r := weigh("x", profile.Differences{conf, file}, false); r.problem == nil || !strings.HasSuffix(r.problem.Error(), "add x --accept '/a b'") {
		t.Errorf("%+v", r)
	}
	if r := weigh("x", profile.Differences{file, data}, false); r.problem == nil || !strings.HasPrefix(r.problem.Error(), "data; correct") {
		t.Errorf("%+v", r)
	}
	if r := weigh("x", profile.Differences{conf, file}, true); r.problem != nil || r.differs != "file; conf" {
		t.Errorf("on the holder: %+v", r)
	}
}

func TestProfileThatCannotTravelIsAWarning(t *testing.T) {
	c := newRelay(t)
	huge := redis("8")
	huge.Parts[0].Settings[0].Name = strings.Repeat("x", api.MaxRelayBytes)
	note := func() error { return c.devices["kitchen"].note(c.now, huge, api.ServiceRunning, true) }
	if err := note(); err != nil {
		t.Fatal(err)
	}
	if c.devices["attic"].fetch(t.Context()) || !errors.Is(note(), errTooLarge) {
		t.Error("the holder does not warn")
	}
}

func TestFormerHolderTellsOfItsChange(t *testing.T) {
	c := newRelay(t)
	edited := redis("8")
	edited.Parts[0].Settings = append(edited.Parts[0].Settings, profile.Setting{Name: "/etc/redis.d/more.conf"})
	warns := func(device string, own profile.Profile) string {
		c.inspect(0, device, "8", api.ProgramStandby)
		r := c.devices[device]
		return fmt.Sprint(r.leftBehind(r.compare(own)))
	}
	c.runWell("kitchen", "8")
	c.expect(warns("cellar", edited), "[]")
	c.runWell("attic", "8")
	c.expect(warns("kitchen", edited), "attic runs it without this device's change of /etc/redis.d/more.conf")
	c.boot("kitchen", "redis.service")
	c.expect(warns("kitchen", edited), "sudo edgeraft service move redis")
	c.expect(warns("kitchen", redis("8")), "[]")
	c.expect(warns("kitchen", edited), "[]")
}

func withFurtherFile() profile.Profile {
	p := redis("8")
	p.Parts[0].Settings = append(p.Parts[0].Settings, profile.Setting{Name: "/etc/redis.d/more.conf"})
	return p
}

func (c *relay) awaits(home ...string) {
	for name, r := range c.devices {
		r.follow(&api.ServiceOrder{Device: name, Spec: &service.Spec{ReturnsTo: home}})
	}
}

func TestLastHolderDoesNotGoLastForItsOwnSettings(t *testing.T) {
	bare := redis("8")
	bare.Parts[0].Settings = nil
	atHome := &lastHold{storedPin: storedPin{Lock: api.Lock{Owner: "kitchen"}}}
	standingIn := &lastHold{storedPin: storedPin{Lock: atHome.Lock, Spec: service.Spec{ReturnsTo: []string{"attic", "kitchen"}}}}
	for what, x := range map[string]struct {
		own            profile.Profile
		last           *lastHold
		returns, ahead bool
	}{
		"a further file":                  {own: withFurtherFile(), last: atHome, ahead: true},
		"a removed file":                  {own: bare, last: atHome, returns: true, ahead: true},
		"a missing file after a move":     {own: bare, last: atHome},
		"an older program":                {own: redis("7"), last: atHome, returns: true},
		"a device that has only stood in": {own: withFurtherFile(), last: standingIn},
		"a device that has never held it": {own: withFurtherFile()},
	} {
		c := newRelay(t)
		c.runWell("attic", "8")
		r := c.devices["kitchen"]
		r.recall(x.last)
		if x.returns {
			c.awaits("kitchen")
		}
		c.inspect(0, "kitchen", "8", api.ProgramStandby)
		if found := r.compare(x.own); len(found) == 0 || slices.ContainsFunc(found, r.isAhead) != x.ahead {
			t.Errorf("%s: the differences are %+v", what, found)
		}
	}
}

func TestStandInHasNoChangeToOffer(t *testing.T) {
	c := newRelay(t)
	c.runWell("kitchen", "8")
	c.inspect(0, "attic", "8", api.ProgramStandby)
	c.awaits("kitchen")
	c.runWell("attic", "8")
	r := c.devices["attic"]
	if r.changesOfStandIn(redis("8")) != nil || r.changesOfStandIn(withFurtherFile()) == nil {
		t.Error("only an edit on the stand-in is a change")
	}
	c.awaits()
	c.runWell("kitchen", "8")
	for range 2 { // the first question goes to the holder before
		c.inspect(0, "attic", "8", api.ProgramStandby)
	}
	if found := r.compare(withFurtherFile()); len(found) == 0 || slices.ContainsFunc(found, r.isAhead) || r.leftBehind(found) != nil {
		t.Errorf("the differences are %+v", found)
	}
}

func TestEditBeforeTheRebootDoesNotEndTheWayHome(t *testing.T) {
	c := newRelay(t)
	r := c.devices["attic"]
	c.awaits("kitchen")
	c.runWell("attic", "8")
	c.inspect(0, "attic", "8", api.ProgramStandby)
	for _, after := range []time.Duration{0, soundAfter} {
		if err := r.note(c.now.Add(after), withFurtherFile(), api.ServiceRunning, true); err != nil {
			t.Fatal(err)
		}
		if changes := r.changesOfStandIn(withFurtherFile()); changes != nil {
			t.Errorf("after %v: %+v", after, changes)
		}
	}
}
