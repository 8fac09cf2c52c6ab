package envelope

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/raft"
)

// kvWorld has one device. For each entry it makes a second device from a snapshot of the first one.
type kvWorld struct {
	t        *testing.T
	index    raft.Index
	now      raft.Time
	a        *App
	store    *kv.Store // the store of a
	restored []raft.Index
}

func device(restored func(raft.Index)) (*App, *kv.Store) {
	store := kv.New(kv.Options{Restored: func(i raft.Index, _ kv.Trail) {
		if restored != nil {
			restored(i)
		}
	}})
	return New(store), store
}

func newKVWorld(t *testing.T) *kvWorld {
	w := &kvWorld{t: t, now: 1000}
	w.a, w.store = device(func(i raft.Index) { w.restored = append(w.restored, i) })
	return w
}

// apply restores a second device from the snapshot of the first. It applies the command on both
// devices and compares their results and states.
func (w *kvWorld) apply(command []byte, err error) []byte {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	moved, _ := device(nil)
	if err := moved.Restore(w.a.Snapshot()); err != nil {
		w.t.Fatalf("after index %d: %v", w.index, err)
	}
	w.index++
	e := raft.Entry{Index: w.index, Term: 3, Time: w.now, Kind: raft.EntryCommand, Data: command}
	x, y := w.a.Apply(e), moved.Apply(e)
	if !bytes.Equal(x, y) || !bytes.Equal(w.a.Snapshot(), moved.Snapshot()) {
		w.t.Fatalf("index %d: two devices answer %x and %x, or have other states", w.index, x, y)
	}
	return x
}

func (w *kvWorld) want(what string, command []byte, want Result) {
	w.t.Helper()
	r, err := ParseResult(w.apply(command, nil))
	if want.Status == Applied && want.Index == 0 {
		want.Index, want.Term = w.index, 3
	}
	if !reflect.DeepEqual(r, want) || err != nil {
		w.t.Errorf("%s: %+v, %v; want %+v", what, r, err, want)
	}
}

func (w *kvWorld) put(key, value string, ttl kv.TTL) {
	w.t.Helper()
	inner, err := kv.PutTTL(key, []byte(value), ttl, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	w.apply(Command("", 0, inner))
}

func (w *kvWorld) keyed(key string, since raft.Index, value string) Result {
	w.t.Helper()
	inner, err := kv.Put(value, []byte(value), nil)
	if err != nil {
		w.t.Fatal(err)
	}
	c, err := Command(key, since, inner)
	o, err2 := ParseResult(w.apply(c, err))
	if err2 != nil {
		w.t.Fatal(err2)
	}
	return o
}

func (w *kvWorld) state() string {
	text := ""
	for _, it := range w.store.List(kv.ListQuery{}).Items {
		text += fmt.Sprintf("%s=%s@%d", it.Key, it.Value, it.Index)
		if it.Deadline != 0 {
			text += fmt.Sprintf("<%d", it.Deadline)
		}
		text += " "
	}
	return text
}

// backup returns the state and its cluster time.
func (w *kvWorld) backup() ([]byte, raft.Time) { return bytes.Clone(w.a.Backup()), w.now }

func planOf(id byte, data []byte, taken raft.Time, foreign bool) RestorePlan {
	return RestorePlan{ID: RestoreID{id}, Size: len(data), Taken: taken, Foreign: foreign}
}

// stage sends the state in pieces. It sends each piece twice.
func (w *kvWorld) stage(p RestorePlan, data []byte) {
	w.t.Helper()
	w.want("begin", p.Begin(), Result{})
	const size = 512
	for from := 0; from < len(data); from += size {
		piece := p.Piece(from, data[from:min(from+size, len(data))])
		w.want("a piece", piece, Result{})
		w.want("the piece again", piece, Result{})
	}
}

func TestRestorePutsBackTheState(t *testing.T) {
	w := newKVWorld(t)
	w.put("a", "old", 0)
	w.put("mortal", "m", 5000)
	w.put("dying", "d", 1)
	w.put("big", string(make([]byte, 2000)), 0)
	w.keyed("early", 1, "early")
	data, taken := w.backup()

	w.now = 60_000
	w.put("a", "new", 0)
	w.put("b", "later", 0)
	w.keyed("late", 1, "late")
	p := planOf(1, data, taken, false)
	w.stage(p, data)
	before := w.state()
	if before == "" || len(w.restored) != 0 {
		t.Fatalf("the state changed before the commit: %s", before)
	}
	w.now = 61_000
	at := w.index + 1
	w.want("commit", p.Commit(sha256.Sum256(data)), Result{})
	w.want("the commit repeated", p.Commit(sha256.Sum256(data)), Result{Index: at, Term: 3, Repeated: true})
	want := fmt.Sprintf("a=old@%d big=%s@%d dying=d@%d<61001 early=early@%d mortal=m@%d<66000 ", at, make([]byte, 2000), at, at, at, at)
	if got := w.state(); got != want {
		t.Errorf("the state is\n%s, want\n%s", got, want)
	}
	if fmt.Sprint(w.restored) != fmt.Sprintf("[%d]", at) {
		t.Errorf("watchers were told of %v", w.restored)
	}
	// Idempotency keys stay known after the restore, also for changes that the restore reverted.
	if o := w.keyed("late", 1, "late"); !o.Repeated {
		t.Errorf("a change that the restore undid is made once more: %+v", o)
	}
	if o := w.keyed("early", 1, "early"); !o.Repeated || o.Index >= at {
		t.Errorf("%+v", o)
	}
	w.now = 61_002
	w.put("a", "goes on", 0)
	if got := w.store.Stats(); got.Keys != 4 || got.Expiring != 1 {
		t.Errorf("the key with a millisecond left: %+v", got)
	}
}

func TestRestoreOfAnotherCluster(t *testing.T) {
	old := newKVWorld(t)
	for i := range 10 {
		old.put(fmt.Sprint("filler ", i), "x", 0)
	}
	first := old.keyed("order-1", 0, "paid")
	old.keyed("both", 0, "both")
	data, taken := old.backup()

	w := newKVWorld(t)
	own := w.keyed("both", 0, "both")
	p := planOf(9, data, taken, true)
	w.stage(p, data)
	at := w.index + 1
	w.want("commit", p.Commit(sha256.Sum256(data)), Result{})
	if o := w.keyed("order-1", 0, "paid"); !o.Repeated || o.Index != at || o.Index == first.Index {
		t.Errorf("a change of the other cluster: %+v", o)
	}
	if o := w.keyed("both", 0, "both"); !o.Repeated || o.Index != own.Index {
		t.Errorf("a key of both: %+v, first %+v", o, own)
	}
	if o := w.keyed("unknown", at-1, "x"); o.Status != KeyForgotten || o.Index != at {
		t.Errorf("a since that may be of the other cluster: %+v", o)
	}
	if o := w.keyed("unknown", at, "x"); o.Status != Applied {
		t.Errorf("one of after the restore: %+v", o)
	}
	// Restore the same foreign backup again, so that the indexes of its log overlap once more.
	p = planOf(10, data, taken, true)
	w.stage(p, data)
	w.want("commit", p.Commit(sha256.Sum256(data)), Result{})
	w.keyed("another", 0, "y")
}

func TestWhatIsRefusedChangesNothing(t *testing.T) {
	w := newKVWorld(t)
	w.put("a", "1", 0)
	data, taken := w.backup()
	w.put("a", "2", 0)
	state := w.state()
	p := planOf(1, data, taken, false)
	sum := sha256.Sum256(data)
	w.want("a piece of nothing", p.Piece(0, data), Result{Status: RestoreGone})
	w.want("the commit of nothing", p.Commit(sum), Result{Status: RestoreGone})
	w.want("begin", p.Begin(), Result{})
	w.want("begin again", p.Begin(), Result{})
	w.want("too early", p.Commit(sum), Result{Status: RestoreIncomplete})
	w.want("another restore", planOf(2, data, taken, false).Begin(), Result{Status: RestoreBusy, RetryAfter: AbandonAfter + 1})
	w.want("a piece of another", planOf(2, data, taken, false).Piece(0, data), Result{Status: RestoreGone})
	w.want("the abort of another", planOf(2, data, taken, false).Abort(), Result{Status: RestoreGone})
	w.want("a piece too early", p.Piece(1, data[1:]), Result{Status: RestoreIncomplete})
	w.want("one that is not in the plan", p.Piece(1, data), Result{Status: Malformed})
	w.want("the plan changed", planOf(1, data[1:], taken, false).Begin(), Result{Status: Malformed})
	w.want("the piece", p.Piece(0, data), Result{})
	w.want("another sum", p.Commit(sha256.Sum256(nil)), Result{Status: RestoreDamaged})
	w.want("it is gone then", p.Commit(sum), Result{Status: RestoreGone})

	rubbish := []byte("no state")
	p = planOf(3, rubbish, taken, false)
	w.stage(p, rubbish)
	w.want("no state", p.Commit(sha256.Sum256(rubbish)), Result{Status: RestoreUnreadable})
	p = planOf(4, data, taken, false)
	w.want("begin", p.Begin(), Result{})
	w.want("abort", p.Abort(), Result{})
	w.want("gone", p.Piece(0, data), Result{Status: RestoreGone})
	for _, bad := range [][]byte{
		{kindAbort}, p.Begin()[:12], append(p.Begin(), 0), append(p.Abort(), 1),
		RestorePlan{ID: p.ID, Size: MaxRestoreBytes + 1}.Begin(),
		RestorePlan{ID: p.ID}.Begin(),
	} {
		w.want(fmt.Sprintf("%x", bad), bad, Result{Status: Malformed})
	}
	if got := w.state(); got != state || len(w.restored) > 0 {
		t.Errorf("the state is %s, was %s; restored at %v", got, state, w.restored)
	}
}

func TestAbandonedRestoresGo(t *testing.T) {
	w := newKVWorld(t)
	w.put("a", "1", 0)
	data, taken := w.backup()
	p := planOf(1, data, taken, false)
	if w.a.Due() != 0 {
		t.Error("something is due that is not there")
	}
	w.want("begin", p.Begin(), Result{})
	w.now += 1000
	w.want("piece", p.Piece(0, data), Result{})
	at := w.a.Due()
	if at != w.now+AbandonAfter {
		t.Errorf("due at %d", at)
	}
	w.put("mortal", "m", 10)
	if at := w.a.Due(); at != w.now+10 {
		t.Errorf("the key is due earlier, and due is %d", at)
	}
	w.now = at
	w.want("at the deadline it is there", p.Piece(0, data), Result{})
	w.now += AbandonAfter + 1
	w.apply(nil, nil)
	if w.a.staged != nil {
		t.Error("it is still staged")
	}
	w.want("gone", p.Commit(sha256.Sum256(data)), Result{Status: RestoreGone})
	w.want("another", planOf(2, data, taken, false).Begin(), Result{})
	w.now += AbandonAfter + 1
	w.want("one takes the place of another at once", planOf(3, data, taken, false).Begin(), Result{})
}

// withRestore returns an App with one committed restore and a part of a second one.
func withRestore(t testing.TB) *App {
	app := New(&list{})
	p := samplePlan()
	for i, c := range [][]byte{p.Begin(), p.Piece(0, []byte("half"))} {
		r, err := ParseResult(app.Apply(raft.Entry{Index: raft.Index(i + 1), Term: 1, Time: 5, Kind: raft.EntryCommand, Data: c}))
		if err != nil || r.Status != Applied {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	app.last = restored{RestoreID{9}, 1, 1}
	return app
}

func samplePlan() RestorePlan {
	return RestorePlan{ID: RestoreID{1, 2, 3, 4, 5, 6, 7, 8}, Size: 600, Taken: 300, Foreign: true}
}

func TestRestoreFormat(t *testing.T) {
	p := samplePlan()
	for want, got := range map[string][]byte{
		"020102030405060708d804ac0201": p.Begin(),
		"030102030405060708ac0268690a": p.Piece(300, []byte("hi\n")),
		"040102030405060708e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855": p.Commit(sha256.Sum256(nil)),
		"050102030405060708": p.Abort(),
	} {
		if hex.EncodeToString(got) != want {
			t.Errorf("%x, want %s", got, want)
		}
	}
	const head = "01" + "0000" + "0900000000000000" + "01" + "01" + // no keys, last restore
		"01" + "0102030405060708" + "d804ac0201" + "05" + "04" + "68616c66"
	want := head + hex.EncodeToString([]byte(`{"Commands":null,"Last":2}`))
	app := withRestore(t)
	stored := app.Snapshot()
	if got := hex.EncodeToString(stored); got != want {
		t.Errorf("the snapshot is\n%s, want\n%s", got, want)
	}
	again := New(&list{})
	if err := again.Restore(stored); err != nil || again.staged == nil || string(again.staged.data) != "half" || again.last != app.last {
		t.Errorf("%+v, %v", again.staged, err)
	}
	for i := range stored {
		if err := again.Restore(stored[:i]); err == nil {
			t.Fatalf("cut at %d it is taken", i)
		}
	}
	stored[0]++
	if err := again.Restore(stored); !errors.Is(err, ErrBadSnapshot) {
		t.Errorf("another version: %v", err)
	}
}
