package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/discovery"
	"github.com/edgeraft/edgeraft/internal/sys/mounts"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/mqttcomms"
	"github.com/edgeraft/edgeraft/raft"
)

// want has the level of a finding, and words that it must have.
type want struct {
	level Level
	words string
}

// holds checks a finding. A warning or an error must have a remedy.
func (w want) holds(t *testing.T, name string, f Finding) {
	t.Helper()
	all := f.Text + " -> " + f.Remedy + " $ " + f.Command
	if f.Level != w.level || !strings.Contains(all, w.words) || f.Group == "" || f.Check == "" {
		t.Errorf("%s: %+v; want %s with %q", name, f, w.level, w.words)
	}
	if (f.Level == Warning || f.Level == Error) && f.Remedy == "" && f.Command == "" {
		t.Errorf("%s: no remedy: %+v", name, f)
	}
}

func TestJudgeFileSystem(t *testing.T) {
	on := func(kind string) disk {
		return disk{Verdict: storage.Verdict{Dir: "/d", Mount: mounts.Mount{Type: kind, Point: "/"}, Lifetime: storage.Lasting}}
	}
	ro := on("ext4")
	ro.readOnly = true
	volatile, fine := on("overlay"), on("overlay")
	volatile.Lifetime = storage.InMemory
	allowed := volatile
	allowed.memoryAllowed = true
	fine.Upper = "ext4"
	untried := on("overlay")
	untried.Lifetime = storage.Unknown
	router := on("overlay")
	router.Upper = "jffs2"
	hiddenRouter := on("overlay")
	hiddenRouter.Unmappable = true
	stick := on("fuseblk")
	stick.Loses = []string{storage.Modes}
	for name, c := range map[string]struct {
		d disk
		want
	}{
		"ext4":         {on("ext4"), want{OK, "ext4"}},
		"OpenWrt":      {router, want{Error, "map"}},
		"in a sandbox": {hiddenRouter, want{Error, "map"}},
		"exFAT":        {stick, want{Error, "modes"}},
		"network":      {on("nfs4"), want{Error, "own disk"}},
		"sshfs":        {on("fuse.sshfs"), want{Error, "own disk"}},
		"FAT":          {on("vfat"), want{Error, "ext4"}},
		"JFFS2":        {on("jffs2"), want{Error, "map"}},
		"btrfs":        {on("btrfs"), want{Warning, "ten times"}},
		"F2FS":         {on("f2fs"), want{Note, "not tested"}},
		"another":      {on("bcachefs"), want{OK, "bcachefs"}},
		"read-only":    {ro, want{Error, "read-only"}},
		"overlay":      {untried, want{Warning, "could not be seen"}},
		"overlayroot":  {volatile, want{Error, "in memory"}},
		"allowed":      {allowed, want{Note, "volatile_storage allows"}},
		"container":    {fine, want{OK, "ext4"}},
		"unseen":       {disk{}, want{Note, "not known"}},
		"absent":       {disk{err: unix.EIO}, want{Error, "input/output"}},
	} {
		c.holds(t, name, judgeFileSystem(c.d))
	}
}

func TestJudgeJournal(t *testing.T) {
	for name, c := range map[string]struct {
		options, journal []string
		fastCommit       bool
		want
	}{
		"usual":       {[]string{"rw", "noatime"}, []string{"barrier", "data=ordered"}, false, want{OK, "no option"}},
		"nobarrier":   {[]string{"rw", "nobarrier"}, nil, false, want{Error, "remount,barrier"}},
		"barrier=0":   {[]string{"barrier=0"}, nil, false, want{Error, "nobarrier"}},
		"writeback":   {nil, []string{"data=writeback"}, false, want{Warning, "data=writeback"}},
		"fast_commit": {nil, nil, true, want{Warning, "tune2fs -O ^fast_commit /dev/x"}},
	} {
		m := mounts.Mount{Type: "ext4", Point: "/", Source: "/dev/x", Options: strings.Join(c.options, ",")}
		fs := judgeJournal(disk{Verdict: storage.Verdict{Mount: m}, journal: c.journal, fastCommit: c.fastCommit})
		if len(fs) != 1 {
			t.Errorf("%s: %+v", name, fs)
			continue
		}
		c.holds(t, name, fs[0])
	}
	if fs := judgeJournal(disk{Verdict: storage.Verdict{Mount: mounts.Mount{Type: "xfs", Options: "nobarrier"}}}); len(fs) != 0 {
		t.Errorf("of XFS: %+v", fs)
	}
}

func TestJudgeSpeed(t *testing.T) {
	times := func(each time.Duration, worst ...time.Duration) []time.Duration {
		out := append([]time.Duration{}, worst...)
		for len(out) < SpeedWrites {
			out = append(out, each)
		}
		return out
	}
	ms := time.Millisecond
	for name, c := range map[string]struct {
		s sample
		want
	}{
		"quick":            {sample{took: times(5*ms, 90*ms)}, want{OK, "half within 5ms, all but one within 5ms, the slowest 90ms"}},
		"slow":             {sample{took: times(60 * ms)}, want{Note, "slow"}},
		"very slow":        {sample{took: times(300 * ms)}, want{Warning, "very slow"}},
		"one pause":        {sample{took: times(5*ms, 4*time.Second)}, want{Note, "pause"}},
		"pauses":           {sample{took: times(5*ms, 2*time.Second, 2*time.Second)}, want{Warning, "fstrim"}},
		"hangs":            {sample{took: times(5 * ms)[:3], pending: 7 * time.Second}, want{Note, "the slowest 7s"}},
		"stuck":            {sample{pending: 8 * time.Second}, want{Error, "stuck"}},
		"of another":       {sample{err: fs.ErrPermission}, want{Note, "sudo edgeraft doctor"}},
		"full":             {sample{err: unix.ENOSPC}, want{Error, "no room"}},
		"damaged":          {sample{err: unix.EIO}, want{Error, "replace"}},
		"cannot be writen": {sample{err: unix.EROFS}, want{Note, "not measured"}},
	} {
		c.holds(t, name, judgeSpeed("/d", c.s))
	}
}

func TestMeasureLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	var out strings.Builder
	Measure(&out, dir)
	if s := readSample(out.String()); len(s.took) != SpeedWrites || s.err != nil {
		t.Errorf("%d writes, %v", len(s.took), s.err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	out.Reset()
	Measure(&out, filepath.Join(dir, "none"))
	if s := readSample(out.String()); !errors.Is(s.err, fs.ErrNotExist) {
		t.Errorf("without a directory: %+v", s)
	}
}

func TestJudgeKey(t *testing.T) {
	dir := entry{path: "/var/lib/edgeraft", uid: 54321}
	for name, c := range map[string]struct {
		key entry
		want
	}{
		"well":       {entry{path: "/k", mode: 0o600, uid: 54321}, want{OK, "0600"}},
		"absent":     {entry{path: "/k", err: fs.ErrNotExist}, want{Note, "init"}},
		"hidden":     {entry{path: "/k", err: fs.ErrPermission}, want{Note, "sudo"}},
		"for all":    {entry{path: "/k", mode: 0o644, uid: 54321}, want{Error, "chmod go= /k"}},
		"for group":  {entry{path: "/k", mode: 0o640, uid: 54321}, want{Error, "chmod"}},
		"of root":    {entry{path: "/k", mode: 0o600, uid: 0}, want{Error, "chown 54321 /k"}},
		"of pi":      {entry{path: "/k", mode: 0o600, uid: 54322}, want{Error, "belongs to 54322"}},
		"unreadable": {entry{path: "/k", err: unix.EIO}, want{Error, ""}},
	} {
		f := judgeKey(c.key, dir)
		if name == "unreadable" {
			f.Remedy = "the error says it"
		}
		c.holds(t, name, f)
	}
	dir.uid = 0 // then the agent is root, and reads all
	want{OK, "54322"}.holds(t, "root's agent", judgeKey(entry{path: "/k", mode: 0o600, uid: 54322}, dir))
}

func TestJudgeDataDir(t *testing.T) {
	stray := []entry{{path: "/d/log.db", uid: 0}}
	for name, c := range map[string]struct {
		dir    entry
		strays []entry
		want
	}{
		"well":     {entry{path: "/d", mode: fs.ModeDir | 0o700, uid: 54321}, nil, want{OK, "54321"}},
		"absent":   {entry{path: "/d", err: fs.ErrNotExist}, nil, want{Note, "makes it"}},
		"hidden":   {entry{path: "/d", err: fs.ErrPermission}, nil, want{Note, "sudo"}},
		"a file":   {entry{path: "/d", mode: 0o600}, nil, want{Error, "no directory"}},
		"for all":  {entry{path: "/d", mode: fs.ModeDir | 0o755, uid: 54321}, nil, want{Error, "chmod o="}},
		"closed":   {entry{path: "/d", mode: fs.ModeDir | 0o500, uid: 54321}, nil, want{Error, "chmod 700"}},
		"by root":  {entry{path: "/d", mode: fs.ModeDir | 0o700, uid: 54321}, stray, want{Error, "chown -R 54321: /d"}},
		"to root":  {entry{path: "/d", mode: fs.ModeDir | 0o700, uid: 0}, []entry{{path: "/d/x", uid: 54321}}, want{Warning, "x (54321)"}},
		"no group": {entry{path: "/d", mode: fs.ModeDir | 0o750, uid: 54321}, nil, want{OK, "0750"}},
	} {
		c.holds(t, name, judgeDataDir(c.dir, c.strays))
	}
}

func TestJudgeMulticast(t *testing.T) {
	const id = "aaaaaaaaaaaaaaaa"
	now, long := int64(1000), int64(3_600_000)
	status := func(state string, contact *int64) *api.Status {
		return &api.Status{Node: api.Node{State: state}, Members: []api.Member{{Self: true}, {ID: id, Name: "kitchen", Address: "10.0.0.2:7521", LastContactMS: contact}}}
	}
	there, gone := status("member", &now), status("member", &long)
	eth := func(change func(*discovery.Hearing)) discovery.Hearing {
		h := discovery.Hearing{Interface: "eth0", MTU: 1500, Prefixes: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")}, Echo: true, Self: true,
			Peers: []raft.NodeID{raft.NodeID(id)}, Hosts: 1}
		change(&h)
		return h
	}
	for name, c := range map[string]struct {
		h  discovery.Hearing
		st *api.Status
		want
	}{
		"well":            {eth(func(h *discovery.Hearing) {}), there, want{OK, "kitchen, this device itself answered"}},
		"not even itself": {eth(func(h *discovery.Hearing) { h.Echo, h.Self, h.Peers, h.Hosts = false, false, nil, 0 }), there, want{Warning, "firewall on this device may drop UDP port 5353"}},
		"only itself":     {eth(func(h *discovery.Hearing) { h.Peers, h.Hosts = nil, 0 }), there, want{Warning, "IGMP snooping"}},
		"only others":     {eth(func(h *discovery.Hearing) { h.Peers = nil }), there, want{Warning, "kitchen (10.0.0.2) is in the same subnet, but is not heard"}},
		"member gone":     {eth(func(h *discovery.Hearing) { h.Peers, h.Hosts = nil, 0 }), gone, want{OK, "this device itself"}},
		"other subnet": {eth(func(h *discovery.Hearing) {
			h.Peers, h.Prefixes = nil, []netip.Prefix{netip.MustParsePrefix("10.9.0.1/24")}
		}), there, want{OK, "itself"}},
		"agent is silent": {eth(func(h *discovery.Hearing) { h.Self = false }), there, want{Warning, "does not answer"}},
		"no agent":        {eth(func(h *discovery.Hearing) { h.Self, h.Peers, h.Hosts = false, nil, 3 }), nil, want{OK, "others speak mDNS"}},
		"no key":          {eth(func(h *discovery.Hearing) { h.Self = false }), status("waiting_for_key", nil), want{OK, ""}},
		"link-local": {eth(func(h *discovery.Hearing) {
			h.Prefixes = []netip.Prefix{netip.MustParsePrefix("169.254.1.1/16"), netip.MustParsePrefix("fe80::1/64")}
		}), there, want{Note, "DHCP"}},
		"no IPv4":   {eth(func(h *discovery.Hearing) { h.Prefixes = []netip.Prefix{netip.MustParsePrefix("fd00::1/64")} }), there, want{Note, "no IPv4"}},
		"small MTU": {eth(func(h *discovery.Hearing) { h.MTU = 900 }), there, want{Warning, "MTU is 900"}},
		"no socket": {eth(func(h *discovery.Hearing) { h.Err = errors.New("address in use") }), there, want{Warning, "address in use"}},
	} {
		fs := judgeMulticast([]discovery.Hearing{c.h}, c.st)
		if len(fs) != 1 {
			t.Errorf("%s: %+v", name, fs)
			continue
		}
		c.holds(t, name, fs[0])
	}
	wlan := discovery.Hearing{Interface: "wlan0", Unfit: "it is down"}
	if fs := judgeMulticast([]discovery.Hearing{eth(func(*discovery.Hearing) {}), wlan}, there); len(fs) != 2 || Worst(fs) != OK || !strings.Contains(fs[1].Text, "wlan0 (it is down)") {
		t.Errorf("one that is not used: %+v", fs)
	}
	for _, hs := range [][]discovery.Hearing{{wlan}, nil} {
		want{Error, "no interface"}.holds(t, fmt.Sprint(hs), judgeMulticast(hs, there)[0])
	}
}

func TestJudgeProbe(t *testing.T) {
	now := int64(1000)
	well := api.Probe{ID: "k", Name: "kitchen", Address: "10.0.0.2:7521", RoundTripUS: 2000, FullPasses: true}
	long, silent, unknown := well, well, api.Probe{ID: "k", Name: "kitchen"}
	long.FullPasses, silent.RoundTripUS = false, 0
	byMQTT := &api.Status{Members: []api.Member{{ID: "k", Paths: []api.Path{{Transport: "mqtt", LastContactMS: &now}}}}}
	for name, c := range map[string]struct {
		p  api.Probe
		st *api.Status
		want
	}{
		"well":            {well, nil, want{OK, "kitchen answers at 10.0.0.2:7521 within 2ms, also to packets of 1200 bytes"}},
		"MTU":             {long, nil, want{Warning, "MTU below 1280"}},
		"silent":          {silent, nil, want{Warning, "may drop UDP port 7521: allow it there with `sudo ufw allow 7521/udp`"}},
		"without address": {unknown, nil, want{Warning, "UDP port 7522"}},
		"by the broker":   {silent, byMQTT, want{Note, "the broker reaches it"}},
	} {
		c.holds(t, name, judgeProbe(c.p, Subject{UDP: ":7522", Status: c.st}))
	}
	if fs := reach(t.Context(), Subject{UDP: ":1", Probe: func(context.Context) (api.Probes, error) { return api.Probes{}, errors.New("no") }}); len(fs) != 1 || fs[0].Level != Note {
		t.Errorf("without an answer of the agent: %+v", fs)
	}
}

func TestJudgeBroker(t *testing.T) {
	const url = "mqtts://broker:8883"
	now := time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC)
	cause := errors.New("the cause")
	for fault, w := range map[mqttcomms.Fault]want{
		mqttcomms.FaultFiles: {Error, "the cause"}, mqttcomms.FaultDenied: {Note, "sudo"}, mqttcomms.FaultName: {Error, "getent hosts broker"},
		mqttcomms.FaultRefused: {Error, "sport = :8883"}, mqttcomms.FaultUnreachable: {Error, "ping -c 3 broker"}, mqttcomms.FaultAuthority: {Error, "mqtt.ca_file"},
		mqttcomms.FaultExpired: {Error, "certificate"}, mqttcomms.FaultNotYet: {Error, "clock"}, mqttcomms.FaultHost: {Error, "subjectAltName"},
		mqttcomms.FaultNoTLS: {Error, "TLS"}, mqttcomms.FaultTLS: {Error, "mqtt.cert_file"}, mqttcomms.FaultEnded: {Error, "port"},
		mqttcomms.FaultLogin: {Error, "mqtt.password_file"}, mqttcomms.FaultClientID: {Note, "client ID"}, mqttcomms.FaultProtocol: {Error, "MQTT 5"},
		mqttcomms.FaultConnect: {Error, "log"}, "unheard of": {Error, "the cause"},
	} {
		x := mqttcomms.Examination{Broker: url, Fault: fault, Err: cause}
		fs := judgeBroker(x, Subject{}, now)
		if fault == "unheard of" {
			fs[0].Remedy = "none is known"
		}
		if len(fs) != 1 || strings.Contains(fs[0].Command, "HOST") {
			t.Errorf("%s: %+v", fault, fs)
			continue
		}
		w.holds(t, string(fault), fs[0])
	}
	denied := mqttcomms.Examination{Broker: url, Fault: mqttcomms.FaultRights, Refused: []string{"to publish to t"}, Silent: []string{"u"}}
	want{Error, "to publish to t; nor to receive what is published to u"}.holds(t, "rights", judgeBroker(denied, Subject{}, now)[0])
	for _, same := range []string{url, "mqtts://broker"} {
		connected := Subject{Status: &api.Status{MQTT: &api.MQTT{Connected: true, Broker: same}}}
		want{Warning, "the agent is connected"}.holds(t, "rights of the agent at "+same, judgeBroker(denied, connected, now)[0])
	}
	closed := mqttcomms.Examination{Broker: url, Fault: mqttcomms.FaultDenied, Err: cause}
	want{Error, "chown edgeraft"}.holds(t, "a file that the agent may not read", judgeBroker(closed, Subject{asOwner: true}, now)[0])
	const soon = 14 * 24 * time.Hour
	well := mqttcomms.Examination{Broker: url, Took: time.Millisecond, Expires: now.Add(soon)}
	if fs := judgeBroker(well, Subject{ExpiryWarning: soon}, now); len(fs) != 1 || fs[0].Level != OK {
		t.Errorf("well: %+v", fs)
	}
	well.Expires = now.Add(soon - time.Second)
	if fs := judgeBroker(well, Subject{ExpiryWarning: soon}, now); len(fs) != 2 || fs[1].Level != Warning {
		t.Errorf("expires soon: %+v", fs)
	}
	well.Begins = now.Add(-2 * soon)
	if fs := judgeBroker(well, Subject{ExpiryWarning: soon}, now); len(fs) != 1 {
		t.Errorf("a third of its life is left: %+v", fs)
	}
}

func TestAnInterfaceTooManyIsAWarning(t *testing.T) {
	fs := judgeMulticast([]discovery.Hearing{{Interface: "lan8", Echo: true}, {Interface: "eth0", Unfit: "too many", Surplus: true}}, nil)
	want{Warning, "udp.interfaces"}.holds(t, "eth0", fs[len(fs)-1])
}

func TestJudgePower(t *testing.T) {
	for text, level := range map[string]Level{"0": OK, "0x0": OK, "1": Error, "50005": Error, "50000": Warning, "4": Warning, "8": Warning, "80000": Note, "huh": Note} {
		if f := judgePower(text); f.Level != level {
			t.Errorf("%s: %+v, want %s", text, f, level)
		}
	}
}

// A section that hangs is reported, and does not hold up the others.
func TestGatherBounds(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		hang := make(chan struct{})
		defer close(hang)
		fs := gather(ctx, []section{
			{groupMachine, "m", func(context.Context) []Finding { return []Finding{found(groupMachine, "m", OK, "well")} }, Note, ""},
			{groupStorage, "s", func(context.Context) []Finding { <-hang; return nil }, Error, "it hangs"},
		})
		if len(fs) != 2 || fs[0].Text != "well" || fs[1].Check != "s" || fs[1].Level != Error || fs[1].Text != "it hangs" {
			t.Errorf("%+v", fs)
		}
	})
}
