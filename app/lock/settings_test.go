package lock

import (
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/wire"
)

func (l *log) store(key, value string, version raft.Index) Outcome {
	l.t.Helper()
	command, err := encode(record{Kind: kindSet, Setting: &Setting{key, []byte(value), version}})
	return l.apply(0, command, err)
}

func TestSettingsCompareTheirVersion(t *testing.T) {
	l := newLog(t)
	if l.store("k", "one", 0) != Done || l.store("k", "two", 0) != Changed {
		t.Fatal("two devices have defined the same service")
	}
	backup := l.app.Snapshot()
	if l.store("k", "", l.app.Setting("k").Version) != Done {
		t.Fatal("it cannot be deleted")
	}
	if err := l.app.Adopt(backup, 0, l.last); err != nil || len(l.app.Settings()) > 0 || l.app.Level() != LevelServices {
		t.Errorf("after a restore: %v, %v, level %d", err, l.app.Settings(), l.app.Level())
	}
}

func TestSnapshotLevels(t *testing.T) {
	l := newLog(t)
	if got := hex.EncodeToString(l.app.Snapshot()); !strings.HasPrefix(got, "0180") {
		t.Errorf("release 9c539d0 cannot read %s", got)
	}
	l.store("k", "v", 0)
	snapshot := l.app.Snapshot()
	if got := hex.EncodeToString(snapshot); !strings.HasPrefix(got, "00020ca10281a301616b0241760302") {
		t.Errorf("the format has changed: %s", got)
	}
	snapshot[1] = byte(KnownLevel() + 1)
	if err := l.app.Restore(snapshot); !errors.Is(err, wire.ErrVersion) {
		t.Errorf("a snapshot of a later release: %v", err)
	}
}

func TestFullSettingsFitASnapshot(t *testing.T) {
	l := newLog(t)
	for i := range MaxSettings {
		name := strconv.Itoa(100+i) + strings.Repeat("n", MaxNameBytes-3)
		l.store(name+name, strings.Repeat("v", MaxSettingBytes), 0)
		l.acquire(0, name, attic)
	}
	if got := l.store("one more", "v", 0); got != TooMany {
		t.Errorf("outcome %d", got)
	}
	restored := newLog(t).app
	if err := restored.Restore(l.app.Snapshot()); err != nil || len(restored.Settings()) != MaxSettings || restored.Level() != LevelServices {
		t.Errorf("%v, with %d settings", err, len(restored.Settings()))
	}
}

func TestRaisedLevelLasts(t *testing.T) {
	l := newLog(t)
	backup := l.app.Snapshot()
	command, err := encode(record{Kind: kindLevel, Level: LevelObjects})
	if got := hex.EncodeToString(command); got != "03a2010a0e03" {
		t.Errorf("the format has changed: %s", got)
	}
	l.apply(0, command, err)
	l.store("k", "v", 0)
	if err := l.app.Adopt(backup, 0, l.last); err != nil {
		t.Fatal(err)
	}
	restored := newLog(t).app
	if err := restored.Restore(l.app.Snapshot()); err != nil || restored.Level() != LevelObjects {
		t.Errorf("%v, level %d", err, restored.Level())
	}
}

func TestLargestStateFitsOneRecord(t *testing.T) {
	const most = 1 << 62
	device := raft.NodeID(strings.Repeat("a", raft.NodeIDLen))
	session := Lock{Name: strings.Repeat("n", MaxNameBytes), Owner: device, Token: most, TTL: MaxTTL, Since: most, Boot: most, Agent: most}
	full := Lock{session.Name, device, most, MaxTTL, strings.Repeat("a", MaxAddressBytes), most, device, device, most, device, most, most, most, most, MaxTTL}
	setting := Setting{strings.Repeat("k", MaxSettingKeyBytes), make([]byte, MaxSettingBytes), most}
	largest := stored{
		Level:    KnownLevel(),
		Locks:    slices.Concat(slices.Repeat([]Lock{full}, MaxLocksAt(KnownLevel())), slices.Repeat([]Lock{session}, MaxSessionsAt(KnownLevel()))),
		Settings: slices.Repeat([]Setting{setting}, MaxSettings),
	}
	if _, _, err := split(largest.encode()); err != nil {
		t.Fatal(err)
	}
}

func TestBackupHasNoSettings(t *testing.T) {
	l := newLog(t)
	l.store("service/wiki", "MARKED", 0)
	backup := append(l.app.BackupHead(), l.app.inner.Snapshot()...)
	if err := l.app.Adopt(backup, 0, l.last); err != nil || strings.Contains(string(backup), "MARKED") || len(l.app.Settings()) != 1 {
		t.Errorf("%q, %v, %v", backup, err, l.app.Settings())
	}
}
