package agent

import (
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
)

func hasOlderRules(st api.Status) bool {
	return slices.ContainsFunc(st.Findings, func(x api.Finding) bool { return x.Code == "older_rules" })
}

func barsRelease06(t *testing.T, cfg config.Config) bool {
	return boltlog.Bar(contentOf(t, cfg.DataDir, "identity")[0]) == boltlog.FromRelease07
}

func (s served) expectNewestRules() {
	s.t.Helper()
	st, err := s.Status(s.t.Context())
	must(s.t, err)
	if !hasLeader(st) || hasOlderRules(st) || !barsRelease06(s.t, s.cfg) {
		s.t.Errorf("release 0.6 is barred: %v; the status is %+v", barsRelease06(s.t, s.cfg), st)
	}
}

func (s served) awaitSettledFounding() {
	s.t.Helper()
	s.await("a leader", hasLeader)
	lab.Eventually(s.t, "the founding is settled", time.Minute, func() error {
		if _, err := os.Stat(filepath.Join(s.cfg.DataDir, founderName)); err == nil {
			return fs.ErrExist
		}
		return nil
	})
}

func TestInitReturnsWithTheHighestLevel(t *testing.T) {
	s := serve(t, folderOf(t, ""))
	_, err := s.Init(t.Context())
	must(t, err)
	s.expectNewestRules()

	_, err = s.Put(t.Context(), "door", nil, client.PutOptions{})
	must(t, err)
	s.stop()
	opened, err := openUpgraded(s.cfg)
	must(t, err)
	if opened.Stored.Snapshot != nil {
		t.Error("after a restart, a snapshot would keep a watch from the first entries")
	}
}

func TestOfflineInitGetsTheHighestLevel(t *testing.T) {
	cfg := folderOf(t, "")
	_, err := InitOffline(cfg, false)
	must(t, err)
	s := serve(t, cfg)
	s.awaitSettledFounding()
	s.expectNewestRules()
}

// saveFirstEntry has a blank agent store the first entry of a founder's cluster, and end before anything else.
func saveFirstEntry(t *testing.T, cfg config.Config, founder func(*agent) raft.NodeID) *agent {
	logger := slog.New(slog.DiscardHandler)
	db, opened, err := openStorage(cfg, storageOptions(cfg, false), logger)
	must(t, err)
	defer db.Close()
	a := newAgent(options{config: cfg, platform: thisPlatform()}, logger, db, opened)
	core, err := raft.New(raft.Config{ID: founder(a), HeartbeatTicks: 1, ElectionTicks: 2, Random: rand.IntN}, raft.Stored{})
	must(t, err)
	must(t, core.Found(newClusterID(), cfg.Name))
	must(t, founderLog{db, a.founder}.Save(*core.Ready().Save))
	return a
}

func TestFoundingGetsItsLevelAfterACrash(t *testing.T) {
	cfg := folderOf(t, "")
	_, err := initialKey(cfg)
	must(t, err)
	a := saveFirstEntry(t, cfg, func(a *agent) raft.NodeID { return a.opened.Identity.ID })
	for level, want := range map[int]string{lock.LevelWorkers: server.RefusedOldRelease, lock.KnownLevel(): ""} {
		if got := a.founder.refusal(raft.Join{Level: level}); got != want {
			t.Errorf("before the raise, a device of level %d gets %q", level, got)
		}
	}
	s := serve(t, cfg)
	s.awaitSettledFounding()
	s.expectNewestRules()
}

// The cluster that a device joins may be an upgraded one.
func TestFirstEntryOfAnotherDeviceIsNoFounding(t *testing.T) {
	a := saveFirstEntry(t, folderOf(t, ""), func(*agent) raft.NodeID { return "aaaaaaaaaaaaaaaa" })
	if _, err := os.Stat(a.founder.path()); err == nil || a.founder.raising.Load() {
		t.Error("the device takes itself for a founder")
	}
}

func TestUpgradedClusterKeepsItsRulesUntilItLacksRoom(t *testing.T) {
	cfg := folderOf(t, lab.FourthRelease+"/single")
	must(t, markFounder(cfg.DataDir, newClusterID())) // of a cluster that the device has left
	s := serve(t, cfg)
	s.await("the note", hasOlderRules)
	if barsRelease06(t, cfg) {
		t.Error("the upgrade has barred release 0.6")
	}
	st, err := s.Status(t.Context())
	must(t, err)
	for i := len(st.Objects); i < 32; i++ {
		s.expect(fmt.Sprint("PUT /v1/objects/o", i), "", "", `"lineage"`)
	}
	s.expectNewestRules()

	s.stop()
	must(t, os.Remove(filepath.Join(cfg.DataDir, "identity")))
	serve(t, cfg).await("the bar is back", func(api.Status) bool { return barsRelease06(t, cfg) })
}

func TestStatusNamesTheKeysThatFillTheState(t *testing.T) {
	s := serve(t, folderOf(t, ""))
	_, err := s.Init(t.Context())
	must(t, err)
	for i := range 208 {
		s.expect(fmt.Sprint("PUT /v1/kv/readings/", i), "", strings.Repeat("x", 64<<10), `"index"`)
	}
	s.expect("GET /v1/status", "", "", `"next":"edgeraft list readings/"`)
	s.expect("POST /v1/queues/alarm/put", "", "fire", `"id"`)
}
