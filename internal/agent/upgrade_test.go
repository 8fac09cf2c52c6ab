package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/compat/firstrelease"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft/wire"
)

// The files in testdata were written by the real releases: scripts/make-fixtures.sh.

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contentOf(t *testing.T, path ...string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return b
}

// folderOf unpacks a fixture, or none for "", and returns a configuration for it.
func folderOf(t *testing.T, fixture string) config.Config {
	t.Helper()
	dir := filepath.Join(shmDir(t), "data")
	must(t, os.Mkdir(dir, 0o700))
	if fixture != "" {
		must(t, exec.Command("tar", "-xzf", "testdata/"+fixture+".tar.gz", "-C", dir).Run())
	}
	cfg, err := config.ForProgram(dir, map[string]string{
		"cluster": "home", "discovery": "off", "udp.listen": "127.0.0.1:0", "timing.heartbeat": "50ms", "timing.election": "200ms",
		"volatile_storage": "allow",
	})
	must(t, err)
	return cfg
}

func openUpgraded(cfg config.Config) (boltlog.Opened, error) {
	log := slog.New(slog.DiscardHandler)
	db, opened, err := upgrade{cfg, log}.open(func() (*boltlog.Log, boltlog.Opened, error) { return openStorage(cfg, storageOptions(cfg, false), log) })
	if err != nil {
		return opened, err
	}
	return opened, db.Close()
}

// served is an agent in this process.
type served struct {
	*client.Client
	t    *testing.T
	cfg  config.Config
	stop func()
}

func serve(t *testing.T, cfg config.Config) served {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := runAgents(ctx, options{config: cfg, platform: thisPlatform(), stderr: t.Output()}); err != nil {
			t.Error(err)
		}
	})
	s := served{Client: client.New(cfg.Socket), t: t, cfg: cfg}
	s.stop = func() {
		s.Close()
		cancel()
		running.Wait()
	}
	t.Cleanup(s.stop)
	s.await("the agent has started", func(st api.Status) bool { return st.Node.State != "starting" })
	return s
}

func (s served) await(what string, holds func(api.Status) bool) {
	s.t.Helper()
	lab.Eventually(s.t, what, time.Minute, func() error {
		st, err := s.Status(s.t.Context())
		if err == nil && !holds(st) {
			err = fmt.Errorf("the status is %+v", st)
		}
		return err
	})
}

func hasLeader(st api.Status) bool { return st.Cluster.Leader != "" }

// expectFindings compares the findings about kept files.
func (s served) expectFindings(want ...string) {
	s.t.Helper()
	st, err := s.Status(s.t.Context())
	must(s.t, err)
	var got []string
	for _, f := range st.Findings {
		if slices.Contains([]string{"migration_pending", "old_data_kept", "storage_kept", "storage_set_aside"}, f.Code) {
			got = append(got, f.Code)
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the findings are %q, want %q", got, want)
	}
}

// expect sends a request, with an idempotency key unless that is "". The answer must contain want.
func (s served) expect(request, key, body, want string) http.Header {
	s.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	must(s.t, err)
	if key != "" {
		r.Header.Set(api.HeaderKey, key)
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", s.cfg.Socket)
	}}
	answer, err := transport.RoundTrip(r)
	must(s.t, err)
	defer answer.Body.Close()
	got, err := io.ReadAll(answer.Body)
	if err != nil || !strings.Contains(string(got), want) {
		s.t.Errorf("%s: %q, %v; want %q", request, got, err, want)
	}
	return answer.Header
}

// expectFixtureState checks keys, expiry and idempotency keys of the fixture "single".
func (s served) expectFixtureState(release string) {
	s.t.Helper()
	s.await("a leader", hasLeader)
	for _, part := range []string{"snapshot", "sealed", "ring"} {
		path := " /v1/kv/" + part
		s.expect("GET"+path+"/binary", "", "", "\x00\xff")
		s.expect("GET"+path+"/deleted", "", "", "not_found")
		s.expect("GET"+path+"/held", "", "", "then")
		s.expect("GET"+path+"/failed", "", "", "else")
		left, err := time.ParseDuration(s.expect("GET"+path+"/ttl", "", "", "expires").Get(api.HeaderExpiresIn) + "ms")
		if err != nil || left.Round(time.Hour) != 1000*time.Hour {
			s.t.Errorf("%s/ttl expires in %v: %v", part, left, err)
		}

		s.expect("PUT"+path+"/once?if_index=0", part+"/once", "first", `{"index":`)
		s.expect("PUT"+path+"/once", part+"/once", "another change", "key_reused")
		s.expect("GET"+path+"/once", "", "", "second")
		for index, key := range []string{part + "/held", part + "/failed"} {
			txn := fmt.Sprintf(`{"compare":[{"key":"absent","index":%d}],
				"then":[{"op":"put","key":%[2]q,"value":"then"}],"else":[{"op":"put","key":%[2]q,"value":"else"}]}`, index, key)
			if s.expect("POST /v1/txn", key, txn, fmt.Sprintf(`"succeeded":%t`, index == 0)).Get(api.HeaderRepeated) == "" {
				s.t.Errorf("the transaction %s was applied again", key)
			}
		}
	}
	keys := uint64(15)
	idempotencyKeys := uint64(9)
	switch release {
	case lab.FifthRelease:
		idempotencyKeys += 18 // three ledgers, each with three commands and their seals
	case lab.SixthRelease:
		keys += 3             // the module marks the first checkpoint of each ledger as checked
		idempotencyKeys += 30 // 18 jobs from the command line, and three ledgers, each with three commands and that mark
	case lab.LastRelease:
		keys += 3
		idempotencyKeys += 39 // as before, and in each part two batches and a job
	}
	if st, err := s.Status(s.t.Context()); err != nil || st.State.Keys != keys || st.State.IdempotencyKeys != idempotencyKeys {
		s.t.Errorf("the state has %+v: %v", st.State, err)
	}
}

// expectFixtureServices checks the locks, definitions, pins and current sets of a release that has services.
func (s served) expectFixtureServices(later api.ServiceSpec) {
	s.t.Helper()
	all, err := s.Locks(s.t.Context())
	must(s.t, err)
	locks := map[string]api.Lock{}
	for _, l := range all.Locks {
		locks[l.Name] = l
	}
	for _, name := range []string{"snapshot", "sealed", "ring"} {
		order, err := s.Service(s.t.Context(), name, "")
		must(s.t, err)
		if order.Spec == nil {
			s.t.Fatalf("the service %s is missing", name)
		}
		want := api.ServiceSpec{
			Name: name, Units: []string{name + ".service"}, Data: []string{"/srv/" + name}, Exclude: []string{"*.tmp"},
			Check: "true", TTLMS: 20_000, MaxLossMS: 30_000, PinnedTo: order.Device, Version: order.Spec.Version,
			Freeze: later.Freeze, Fast: later.Fast, Meant: later.Meant,
		}
		if !reflect.DeepEqual(*order.Spec, want) || want.Version == 0 {
			s.t.Errorf("the definition is %+v, want %+v", *order.Spec, want)
		}
		if l := locks[name]; l.Owner != order.Device || l.Token == 0 || l.Pin <= l.Token || l.Pin != order.Pin {
			s.t.Errorf("the pinned lock %s is %+v", name, l)
		}
		if l := locks[name+"-leased"]; l.Owner != order.Device || l.Token == 0 || l.Pin != 0 || l.TTLMS != (15*time.Minute).Milliseconds() {
			s.t.Errorf("the lock %s-leased is %+v", name, l)
		}
		set, err := s.Data(s.t.Context(), name, "")
		if err != nil || set.ID != name+"-data" || !slices.Equal(set.Current, []string{order.Device}) || !set.Pinned {
			s.t.Errorf("the data of %s is %+v: %v", name, set, err)
		}
	}
}

// expectFixtureObjects follows objects that have a checkpoint and one later command.
func (s served) expectFixtureObjects() {
	s.t.Helper()
	errCurrent := errors.New("it has caught up")
	for _, name := range []string{"snapshot", "sealed", "ring"} {
		var got []string
		err := s.FollowObject(s.t.Context(), name, client.FollowObjectOptions{}, func(e api.ObjectEvent) error {
			if e.Kind == "current" {
				return errCurrent
			}
			value, err := e.Data()
			got = append(got, fmt.Sprintf("%s %d %s", e.Kind, e.Number, value))
			return err
		})
		if want := []string{"checkpoint 2 five", "command 3 add 3"}; !errors.Is(err, errCurrent) || !slices.Equal(got, want) {
			s.t.Errorf("the object %s has %q, want %q: %v", name, got, want, err)
		}
	}
}

func (s served) restoreFile(path string) {
	s.t.Helper()
	file := contentOf(s.t, path)
	_, err := s.Restore(s.t.Context(), bytes.NewReader(file), int64(len(file)))
	must(s.t, err)
}

func TestFoldersOfReleasesOpenWhole(t *testing.T) {
	testenv.Slow(t)
	for _, fixture := range []string{
		"623af0f/single", "623af0f/restored", "623af0f/staged", "623af0f/set-aside", "9c539d0/single", "9c539d0/restored",
		"c403432/single", "c403432/restored", "96b4109/single", "96b4109/restored", "d15b1d6/single", "d15b1d6/restored",
		"c382c5f8/single", "c382c5f8/restored", "be7bafa4/single", "be7bafa4/restored",
	} {
		t.Run(fixture, func(t *testing.T) {
			release, _, _ := strings.Cut(fixture, "/")
			cfg := folderOf(t, fixture)
			for range 2 {
				s := serve(t, cfg)
				s.expectFixtureState(release)
				switch release {
				case lab.ThirdRelease:
					s.expectFixtureServices(api.ServiceSpec{})
				case lab.FourthRelease, lab.FifthRelease, lab.SixthRelease, lab.LastRelease:
					s.expectFixtureServices(api.ServiceSpec{Freeze: true, Fast: true, Meant: []string{"/etc/hostname"}})
					s.expectFixtureObjects()
				}
				s.expectFindings()
				s.stop()
			}
		})
	}
}

func TestBackupsOfReleasesRestore(t *testing.T) {
	for _, release := range []string{lab.FirstRelease, lab.SecondRelease, lab.ThirdRelease, lab.FourthRelease, lab.FifthRelease, lab.SixthRelease, lab.LastRelease} {
		t.Run(release, func(t *testing.T) {
			s := serve(t, folderOf(t, ""))
			s.expect("POST /v1/init", "", "", "cluster_id")
			path := filepath.Join("testdata", release, "single.backup")
			s.expect("POST /v1/restore", "", strings.Replace(string(contentOf(t, path)), "second", "SECOND", 1), "damaged")
			s.restoreFile(path)
			s.expectFixtureState(release)
			if slices.Contains([]string{lab.FourthRelease, lab.FifthRelease, lab.SixthRelease, lab.LastRelease}, release) {
				s.expectFixtureObjects()
			}
			if all, err := s.Locks(t.Context()); err != nil || len(all.Locks) > 0 {
				t.Errorf("the owners in the backup have locks: %+v, %v", all.Locks, err)
			}
		})
	}
}

func TestNewerWritesStayBesideOldData(t *testing.T) {
	s := serve(t, folderOf(t, "623af0f/set-aside-and-written"))
	s.await("a leader", hasLeader)
	s.expect("GET /v1/kv/newer", "", "", "write")
	s.expectFindings("old_data_kept")
	s.restoreFile(upgrade{cfg: s.cfg}.files(oldBackupNames)[0])
	s.expectFixtureState(lab.FirstRelease)
}

func TestNewClusterIsNotHealed(t *testing.T) {
	cfg := folderOf(t, "9c539d0/single")
	must(t, os.Truncate(filepath.Join(cfg.DataDir, "log.db"), 9000))
	s := serve(t, cfg)
	s.expect("POST /v1/init?anyway=true", "", "", "cluster_id")
	s.expectFindings("storage_set_aside")
}

// The key of release 0.1 was beside the configuration, and had an older one after it during a rotation.
func TestOldKeyIsAdopted(t *testing.T) {
	cfg := folderOf(t, "623af0f/cluster-a")
	key := contentOf(t, cfg.KeyFile)
	cfg.Obsolete.KeyFile = filepath.Join(t.TempDir(), "cluster.key")
	must(t, os.WriteFile(cfg.Obsolete.KeyFile, []byte(string(key)+seal.NewKey().Text()+"\n"), 0o600))
	must(t, os.Remove(cfg.KeyFile))
	if _, err := InitOffline(cfg, false); !errors.Is(err, errAwaitsMigration) {
		t.Errorf("init on a former member: %v", err)
	}
	if !bytes.Equal(contentOf(t, cfg.KeyFile), key) {
		t.Error("the device has another key")
	}
}

func TestOtherFormatsAreLeftAlone(t *testing.T) {
	newer := folderOf(t, "")
	identity, err := wire.AppendStored(nil, 2, "a later identity")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(newer.DataDir, "identity"), identity, 0o600))
	must(t, os.WriteFile(filepath.Join(newer.DataDir, "log.db"), []byte("a later layout"), 0o600))
	misnamed := folderOf(t, "623af0f/single")
	misnamed.Cluster = "other"
	for want, cfg := range map[error]config.Config{boltlog.ErrVersion: newer, boltlog.ErrOtherCluster: misnamed} {
		before := contentOf(t, cfg.DataDir, "log.db")
		if _, err := openUpgraded(cfg); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
		if !bytes.Equal(before, contentOf(t, cfg.DataDir, "log.db")) {
			t.Errorf("%v: the database was changed", want)
		}
	}
}

// A changed byte is detected, or is harmless. Only the last save may vanish, like one that a power cut
// interrupted.
func TestDamagedOldDatabaseIsNeverImportedInPart(t *testing.T) {
	image := contentOf(t, folderOf(t, "623af0f/cluster-a").DataDir, "log.db")
	whole, err := firstrelease.Read(bytes.NewReader(image), int64(len(image)))
	must(t, err)
	detected := 0
	for at := 0; at < len(image); at += 5 {
		if image[at] == 0 {
			continue
		}
		image[at] ^= 0x10
		got, err := firstrelease.Read(bytes.NewReader(image), int64(len(image)))
		if err != nil {
			detected++
		} else if !reflect.DeepEqual(got, whole) && got.End().Index != whole.End().Index-1 {
			t.Errorf("with byte %d changed, the log ends at %v instead of %v", at, got.End(), whole.End())
		}
		image[at] ^= 0x10
	}
	if detected == 0 {
		t.Error("no damage was detected")
	}
}

// Device c missed the last acknowledged write.
func TestMigrateNeedsMajority(t *testing.T) {
	testenv.Slow(t)
	for _, c := range []struct {
		other           string
		withoutMajority bool
		refusal, door   string
	}{
		{other: "623af0f/cluster-a", door: "closed"},
		{other: "623af0f/cluster-b", door: "closed"},
		{other: "623af0f/cluster-c", refusal: "not those of a quorum"},
		{other: "623af0f/cluster-c", withoutMajority: true, door: "open"},
		{other: "623af0f/single", withoutMajority: true, refusal: "different clusters"},
		{other: "9c539d0/single", refusal: "not a database of release"},
	} {
		t.Run(c.other, func(t *testing.T) {
			cfg := folderOf(t, "623af0f/cluster-c")
			must(t, os.RemoveAll(filepath.Join(cfg.DataDir, "addresses")))
			s := serve(t, cfg)
			s.expectFindings("migration_pending")
			s.expect("POST /v1/init", "", "", "edgeraft migrate")
			other, err := os.Open(filepath.Join(folderOf(t, c.other).DataDir, "log.db"))
			must(t, err)
			defer other.Close()
			_, err = Migrate(t.Context(), cfg, []*os.File{other}, c.withoutMajority)
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v, want %q", err, c.refusal)
				}
				return
			}
			must(t, err)
			s.await("a leader", hasLeader)
			s.expect("GET /v1/kv/door", "", "", c.door)
			s.expect("GET /v1/kv/overwritten", "", "", "not_found")
			s.expectFindings()
			if again, err := Migrate(t.Context(), cfg, nil, false); err != nil || !again.Already {
				t.Errorf("a repetition: %+v, %v", again, err)
			}
		})
	}
}

const upgradeFolder = "upgrade"

func TestUpgradeSurvivesPowerCuts(t *testing.T) {
	dir := folderOf(t, "623af0f/single").DataDir
	root := filepath.Dir(dir)
	must(t, storeKey(configAt(root), oldKey))
	old := contentOf(t, dir, "log.db")
	c := &cutter{t: t, command: upgradeFolder, base: imageOf(t, root), checked: map[uint64]bool{}}
	want, err := openUpgraded(configAt(root))
	must(t, err)
	c.verify = func(root string) error {
		cfg := configAt(root)
		got, err := openUpgraded(cfg)
		if err != nil {
			return err
		}
		if !reflect.DeepEqual(got.Stored.Entries, want.Stored.Entries) || !bytes.Equal(got.Stored.Snapshot.Data, want.Stored.Snapshot.Data) {
			return errors.New("the imported log differs")
		}
		if kept := (upgrade{cfg: cfg}).files(pendingName + "-*"); len(kept) != 1 || !bytes.Equal(contentOf(t, kept[0]), old) {
			return fmt.Errorf("the old database is not in %q", kept)
		}
		return nil
	}
	r, err := c.run(powercut.Recording{Base: c.base}, 0, 0)
	must(t, err)
	c.cut("upgrade", r, 0, 1, 1)
	t.Logf("%d different disks", len(c.checked))
}
