package origin

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/history"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

var (
	noon    = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	version = journal.Commit{Copy: takeover.Copy{ID: "next", Whole: true}, Sums: tree.Sums{Outline: 8, Content: 9}}
)

// transition is a call in one phase. fields names all others that it changes, apart from Whole.
type transition struct {
	from   Phase
	call   string
	args   []any
	to     Phase
	reason history.Reason
	fields string
}

func with(args ...any) []any { return args }

var transitions = []transition{
	// A standby.
	{Foreign, "NoteScan", with(version.Sums), Foreign, "", "Sums"},
	{Foreign, "BeginFilling", with("next"), Filling, "", "ID Version Sums"},
	{Filling, "EndFilling", with(version), Following, "", "ID Version Sums Corrupt"},
	{Following, "ExpectDeletion", nil, Following, history.Deletion, ""},
	{Following, "Diverge", with(history.Failover), Diverged, history.Failover, ""},
	{HandedOver, "Diverge", with(history.Failover), Authoring, history.Failover, "Ended"},
	{Following, "BeginReplay", with(int64(9), true), Following, "", "Replaying"},
	{Following, "EndMoves", nil, Following, "", "Moves"},
	{HandedOver, "EndReplay", with(version, true), Following, "", "ID Version Sums Corrupt"},
	{Tainted, "EndReplay", with(version, false), Foreign, "", "ID Version Sums Edit"},
	{Following, "DropJournal", with(uint64(1)), Following, "", "Salt Moves"},
	{Tainted, "DropJournal", with(uint64(1)), Foreign, "", "Salt Moves"},
	{Following, "Disqualify", nil, Foreign, "", ""},
	{Following, "LearnStarts", with([]Start{{Token: 2}}), Following, "", "Starts"},
	{Diverged, "NoteLoss", with(Loss{Found: noon}), Diverged, "", "Loss"},

	// A run of the program.
	{Following, "AddStart", with(Start{Token: 2}), Following, "", "Starts"},
	{Following, "Claim", with(takeover.Version{Token: 2}.Live(), noon), Following, "", "Version Started Stopped"},
	{Following, "BeginRun", with([]Mark{usb}), Authoring, "", "Sums Edit Corrupt"},
	{Authoring, "FollowProgram", with([]Mark{{}}), Authoring, "", "Folders"},
	{Authoring, "NoteHashesStored", nil, Authoring, "", "Stopped"},
	{Authoring, "NoteCopied", with(Copied{Until: noon}), Authoring, "", "Copied"},
	{Authoring, "EndRun", with(noon), Authoring, "", "Ended Stopped"},
	{Authoring, "Seal", with(version, noon), HandedOver, "", "ID Version Sums Stopped"},
	{Authoring, "RejectRun", with(usb.Path, []Mark{usb}, noon), Foreign, history.Edited, "Sums Edit Swap"},

	// A person changes the folders.
	{Following, "AdoptFolders", with(Seen{}), Foreign, "", "Version Sums Folders"},
	{Following, "NameEdit", with([]string{"0/db"}, "", true), Following, "", "Edit"},
	{Foreign, "ForgetEdit", nil, Foreign, "", "Edit"},
	{Following, "TakeEdit", with(Change{}, noon), Foreign, history.Edited, "Sums"},
	{Following, "TakeEdit", with(Change{Behind: true, KeepsJournal: true, InJournal: [][]byte{{1}}}, noon), Tainted, history.Edited, "Sums Edited"},
	{HandedOver, "TakeEdit", with(Change{}, noon), Authoring, history.Edited, "Version Sums Ended"},
	{HandedOver, "TakeEdit", with(Change{Behind: true}, noon), Foreign, history.Edited, "Sums Ended"},
	{Authoring, "TakeEdit", with(Change{}, noon), Authoring, "", "Version Sums"},
	{Tainted, "UndoEdit", with(uint64(0), new(tree.Index)), Following, "", "Sums Edit Corrupt"},
	{Tainted, "UndoEdit", with(uint64(1), new(tree.Index)), Tainted, history.Edited, ""},
	{Filling, "AbortFilling", with(noon), Foreign, history.Edited, "Time Sums"},
	{Foreign, "NoteRefill", with(noon), Foreign, "", "Edit Swap"},

	// A person chooses data.
	{Following, "Intend", with(Intent{ID: "next"}), Following, "", "Intents"},
	{Following, "BeginRestore", with(false), Diverged, history.Replaced, ""},
	{Following, "BeginRestore", with(true), Foreign, history.Replaced, ""},
	{Following, "Recall", with(uint64(0), []saved.Point{}), Following, "", "Recalled"},
	{Foreign, "Choose", with("next"), Foreign, "", "ID Version Ended"},
	{Foreign, "Contest", with("next"), Foreign, "", "Contests"},
	{Foreign, "Yield", with("next"), Foreign, "", "YieldsTo"},

	// The card and the file systems.
	{Following, "NoteDamage", with("/db", noon), Following, "", "DamagedFile DamagedAt"},
	{Following, "NoteSuspect", with("/db"), Following, "", "Suspect"},
	{Following, "Spoil", with(false), Foreign, history.Damaged, "Sums"},
	{Following, "Spoil", with(true), Tainted, history.Damaged, "Sums"},
	{Foreign, "LoseProof", nil, Foreign, history.Damaged, ""},
	{Foreign, "ListCorrupt", with([]string{"0/other"}), Foreign, "", "Corrupt"},
	{Foreign, "ListAllCorrupt", nil, Foreign, "", "Corrupt"},
	{Foreign, "UnlistCorrupt", with(func([]byte) bool { return true }), Foreign, "", "Corrupt"},
	{Following, "NoteBoot", with("boot", []storage.Verdict{{Lifetime: storage.InMemory}}), Following, "", "Boot InMemory"},
	{Following, "Renumber", with(usb.Path, uint64(99)), Following, "", "Folders"},
	{Following, "Revert", nil, Foreign, "", "Sums"},

	// Saved states.
	{Diverged, "NoteSaved", with(uint64(1)), Diverged, "", "Saved"},
	{Diverged, "DoubtSaved", nil, Diverged, "", "Saved"},
	{Following, "DoubtSaved", nil, Following, "", ""},
	{Following, "NoteShortened", with(noon), Following, "", "ShortenedAt"},
	{Following, "NoteRuntime", with(time.Hour), Following, "", "Runtime"},
	{Following, "ChooseTag", with(uint64(1)), Following, "", "Tag"},
	{Following, "NextNumber", nil, Following, "", "LastNumber"},

	// Earlier releases.
	{HandedOver, "Unseal", nil, Authoring, "", "Version Sums Ended"},
	{Authoring, "KeepMissed", with("/db"), Authoring, history.OwnData, "Missed"},
	{HandedOver, "ShieldMissed", with("/db", []string{"0/db"}), Tainted, history.OwnData, "Sums Ended Edited Missed"},
	{Following, "NextGeneration", nil, Following, "", "LastNumber Generation"},
	{Following, "AnchorChain", with("id", int64(1), false, noon), Following, "", "Anchor"},
	{Following, "CloseChain", with(func(uint64) bool { return true }), Following, "", "Generation"},
}

// before returns a state in which the transition has something to change.
func (tr transition) before() State {
	s := State{Phase: tr.from, Folders: []Mark{usb}, Stopped: noon.Add(-time.Hour), Moves: true, Edit: Edit{Emptied: usb.Path}, Corrupt: [][]byte{{1}}}
	s.Copy = takeover.Copy{ID: "id", Version: takeover.Version{Token: 1}, Whole: tr.from.Whole()}
	s.Sums = tree.Sums{Outline: 5, Content: 6}
	s.Generation = 7
	s.Recalled = []uint64{3}
	s.Saved = tr.call == "DoubtSaved"
	if tr.call == "UndoEdit" {
		s.Reason = history.Edited
	}
	return s
}

func (tr transition) apply(s State) State {
	var args []reflect.Value
	for _, arg := range tr.args {
		args = append(args, reflect.ValueOf(arg))
	}
	reflect.ValueOf(&s).MethodByName(tr.call).Call(args)
	return s
}

func changedFields(a, b State) string {
	var names []string
	for _, f := range reflect.VisibleFields(reflect.TypeFor[State]()) {
		if f.Anonymous || slices.Contains([]string{"Phase", "Reason", "Whole"}, f.Name) {
			continue
		}
		if !reflect.DeepEqual(reflect.ValueOf(a).FieldByIndex(f.Index).Interface(), reflect.ValueOf(b).FieldByIndex(f.Index).Interface()) {
			names = append(names, f.Name)
		}
	}
	return strings.Join(names, " ")
}

func TestTransitions(t *testing.T) {
	const form = "%s, whole: %v, reason %q, with other [%s]"
	for _, tr := range transitions {
		s := tr.apply(tr.before())
		got := fmt.Sprintf(form, s.Phase, s.Whole, s.Reason, changedFields(tr.before(), s))
		if want := fmt.Sprintf(form, tr.to, tr.to.Whole(), tr.reason, tr.fields); got != want {
			t.Errorf("%s of %s leads to %s, want %s", tr.call, tr.from, got, want)
		}
	}
}

// Only a transition has a pointer as its receiver.
func TestEveryTransitionIsListed(t *testing.T) {
	for m := range reflect.TypeFor[*State]().Methods() {
		_, onlyReads := reflect.TypeFor[State]().MethodByName(m.Name)
		if !onlyReads && !slices.ContainsFunc(transitions, func(tr transition) bool { return tr.call == m.Name }) {
			t.Errorf("%s has no row in transitions", m.Name)
		}
	}
}

func TestContentOfAPersonStaysKept(t *testing.T) {
	ends := map[string]string{
		"BeginFilling":   "the content has been saved",
		"EndReplay":      "the content has been saved",
		"BeginRun":       "the program goes on with it",
		"UndoEdit":       "the person has taken the change back",
		"ExpectDeletion": "the store calls it only for content that another device has",
		"LoseProof":      "the store calls it only for a new state, or one that AwaitsRepair",
	}
	for _, tr := range transitions {
		s := tr.before()
		s.Reason = history.Edited
		if !tr.apply(s).MustKeep() && ends[tr.call] == "" {
			t.Errorf("%s of %s gives up an edit", tr.call, tr.from)
		}
	}
}
