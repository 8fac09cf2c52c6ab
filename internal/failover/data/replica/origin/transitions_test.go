package origin

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/journal"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved"
	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
	"github.com/edgeraft/edgeraft/internal/failover/data/takeover"
	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/storage"
)

var (
	noon    = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	version = journal.Commit{Copy: takeover.Copy{ID: "next", Whole: true}, Sums: tree.Sums{Outline: 8, Content: 9}}
)

// transition is a call of a method of State in one phase, with the phase and the reason that must follow.
type transition struct {
	name   string
	from   Phase
	call   string
	args   []any
	to     Phase
	reason packstore.Reason
	// fields names all other fields that the call changes, apart from Whole.
	fields string
}

func with(args ...any) []any { return args }

var transitions = []transition{
	// A standby.
	{
		name: "a scan of foreign folders",
		from: Foreign, call: "NoteScan", args: with(version.Sums),
		to: Foreign, fields: "Sums",
	},
	{
		name: "a first copy begins",
		from: Foreign, call: "BeginFilling", args: with("next"),
		to: Filling, fields: "ID Version Sums",
	},
	{
		name: "a first copy is durable",
		from: Filling, call: "EndFilling", args: with(version),
		to: Following, fields: "ID Version Sums Corrupt",
	},
	{
		name: "the next version removes a file",
		from: Following, call: "ExpectDeletion",
		to: Following, reason: packstore.Deletion,
	},
	{
		name: "the holder never had a standby's version",
		from: Following, call: "Diverge", args: with(packstore.Failover),
		to: Diverged, reason: packstore.Failover,
	},
	{
		name: "the holder never had a version that was handed over",
		from: HandedOver, call: "Diverge", args: with(packstore.Failover),
		to: Authoring, reason: packstore.Failover, fields: "Ended",
	},
	{
		name: "a replay begins",
		from: Following, call: "BeginReplay", args: with(int64(9), true),
		to: Following, fields: "Replaying",
	},
	{
		name: "the moves of a replay are done",
		from: Following, call: "EndMoves",
		to: Following, fields: "Moves",
	},
	{
		name: "a former holder replays the journal",
		from: HandedOver, call: "EndReplay", args: with(version, true),
		to: Following, fields: "ID Version Sums Corrupt",
	},
	{
		name: "a replay leaves edited files",
		from: Tainted, call: "EndReplay", args: with(version, false),
		to: Foreign, fields: "ID Version Sums Edit",
	},
	{
		name: "a standby drops its journal",
		from: Following, call: "DropJournal", args: with(uint64(1)),
		to: Following, fields: "Salt Moves",
	},
	{
		name: "tainted folders lose their journal",
		from: Tainted, call: "DropJournal", args: with(uint64(1)),
		to: Foreign, fields: "Salt Moves",
	},
	{
		name: "a confirmed version is lost",
		from: Following, call: "Disqualify",
		to: Foreign,
	},
	{
		name: "the holder tells of a takeover",
		from: Following, call: "LearnTakeovers", args: with([]Takeover{{Token: 2}}),
		to: Following, fields: "Takeovers",
	},
	{
		name: "a takeover has left changes behind",
		from: Diverged, call: "NoteLoss", args: with(Loss{Found: noon}),
		to: Diverged, fields: "Loss",
	},

	// A run of the program.
	{
		name: "this device takes over",
		from: Following, call: "AddTakeover", args: with(Takeover{Token: 2}),
		to: Following, fields: "Takeovers",
	},
	{
		name: "a run claims the content",
		from: Following, call: "Claim", args: with(takeover.Version{Token: 2}.Live(), noon),
		to: Following, fields: "Version Started UnrecordedFrom",
	},
	{
		name: "the program starts",
		from: Following, call: "BeginRun", args: with([]Mark{usb}),
		to: Authoring, fields: "Sums Edit Corrupt",
	},
	{
		name: "the program runs on other folders",
		from: Authoring, call: "FollowProgram", args: with([]Mark{{}}),
		to: Authoring, fields: "Folders",
	},
	{
		name: "the run has stored its hashes",
		from: Authoring, call: "NoteHashesStored",
		to: Authoring, fields: "UnrecordedFrom",
	},
	{
		name: "a standby confirms a version",
		from: Authoring, call: "NoteCopied", args: with(Copied{Until: noon}),
		to: Authoring, fields: "Copied",
	},
	{
		name: "a run ends without a standby",
		from: Authoring, call: "EndRun", args: with(noon),
		to: Authoring, fields: "Ended UnrecordedFrom",
	},
	{
		name: "a run ends, and a standby has its last version",
		from: Authoring, call: "Seal", args: with(version, noon),
		to: HandedOver, fields: "ID Version Sums UnrecordedFrom",
	},
	{
		name: "a run has started without a folder",
		from: Authoring, call: "RejectRun", args: with(usb.Path, []Mark{usb}, noon),
		to: Foreign, reason: packstore.Edited, fields: "Sums Edit Swap",
	},

	// A person changes the folders.
	{
		name: "a standby's only folder is dropped",
		from: Following, call: "AdoptFolders", args: with(Seen{}),
		to: Foreign, fields: "Version Sums Folders",
	},
	{
		name: "the edited file is named",
		from: Following, call: "NameEdit", args: with([]string{"0/db"}, "", true),
		to: Following, fields: "Edit",
	},
	{
		name: "no hashes tell what was edited",
		from: Foreign, call: "ForgetEdit",
		to: Foreign, fields: "Edit",
	},
	{
		name: "a standby's files are edited",
		from: Following, call: "TakeEdit", args: with(Change{}, noon),
		to: Foreign, reason: packstore.Edited, fields: "Sums",
	},
	{
		name: "files are edited below a confirmed journal",
		from: Following, call: "TakeEdit", args: with(Change{Behind: true, KeepsJournal: true, InJournal: [][]byte{{1}}}, noon),
		to: Tainted, reason: packstore.Edited, fields: "Sums EditedInJournal",
	},
	{
		name: "the last holder's files are edited",
		from: HandedOver, call: "TakeEdit", args: with(Change{}, noon),
		to: Authoring, reason: packstore.Edited, fields: "Version Sums Ended",
	},
	{
		name: "the last holder's files are edited after a newer version has arrived",
		from: HandedOver, call: "TakeEdit", args: with(Change{Behind: true}, noon),
		to: Foreign, reason: packstore.Edited, fields: "Sums Ended",
	},
	{
		name: "files change while they are the program's",
		from: Authoring, call: "TakeEdit", args: with(Change{}, noon),
		to: Authoring, fields: "Version Sums",
	},
	{
		name: "the edited files are put back",
		from: Tainted, call: "UndoEdit", args: with(uint64(0), new(tree.Index)),
		to: Following, fields: "Sums Edit Corrupt",
	},
	{
		name: "the edited files still differ",
		from: Tainted, call: "UndoEdit", args: with(uint64(1), new(tree.Index)),
		to: Tainted, reason: packstore.Edited,
	},
	{
		name: "files change during a first copy",
		from: Filling, call: "AbortFilling", args: with(noon),
		to: Foreign, reason: packstore.Edited, fields: "Time Sums",
	},
	{
		name: "an emptied folder is filled again",
		from: Foreign, call: "NoteRefill", args: with(noon),
		to: Foreign, fields: "Edit Swap",
	},

	// A person chooses data.
	{
		name: "a person chooses this device's data",
		from: Following, call: "Intend", args: with(Intent{ID: "next"}),
		to: Following, fields: "Intents",
	},
	{
		name: "a restore begins",
		from: Following, call: "BeginRestore", args: with(false),
		to: Diverged, reason: packstore.Replaced,
	},
	{
		name: "a restore drops the journal",
		from: Following, call: "BeginRestore", args: with(true),
		to: Foreign, reason: packstore.Replaced,
	},
	{
		name: "a state with an edit is restored",
		from: Following, call: "NoteRestored", args: with(uint64(0), []saved.Info{}),
		to: Following, fields: "Restored",
	},
	{
		name: "foreign files become the service's data",
		from: Foreign, call: "Choose", args: with("next"),
		to: Foreign, fields: "ID Version Ended",
	},
	{
		name: "the folders have more than the service",
		from: Foreign, call: "Contest", args: with("next"),
		to: Foreign, fields: "Contests",
	},
	{
		name: "a person lets the smaller data win",
		from: Foreign, call: "Yield", args: with("next"),
		to: Foreign, fields: "YieldsTo",
	},

	// The card and the file systems.
	{
		name: "the card has damaged a file",
		from: Following, call: "NoteDamage", args: with("/db", noon),
		to: Following, fields: "DamagedFile DamagedAt",
	},
	{
		name: "the holder suspects a file",
		from: Following, call: "NoteSuspect", args: with("/db"),
		to: Following, fields: "Suspect",
	},
	{
		name: "damage without a journal",
		from: Following, call: "MarkDamaged", args: with(false),
		to: Foreign, reason: packstore.Damaged, fields: "Sums",
	},
	{
		name: "damage while the journal has versions",
		from: Following, call: "MarkDamaged", args: with(true),
		to: Tainted, reason: packstore.Damaged, fields: "Sums",
	},
	{
		name: "the stored hashes are damaged",
		from: Foreign, call: "LoseProof",
		to: Foreign, reason: packstore.Damaged,
	},
	{
		name: "one file is known to be damaged",
		from: Foreign, call: "ListCorrupt", args: with([]string{"0/other"}),
		to: Foreign, fields: "Corrupt",
	},
	{
		name: "any file may be damaged",
		from: Foreign, call: "ListAllCorrupt",
		to: Foreign, fields: "Corrupt",
	},
	{
		name: "a person has written to the damaged files",
		from: Foreign, call: "UnlistCorrupt", args: with(func([]byte) bool { return true }),
		to: Foreign, fields: "Corrupt",
	},
	{
		name: "the state lies in memory",
		from: Following, call: "NoteBoot", args: with("boot", []storage.Verdict{{Lifetime: storage.InMemory}}),
		to: Following, fields: "Boot InMemory",
	},
	{
		name: "a folder has got a new inode",
		from: Following, call: "Renumber", args: with(usb.Path, uint64(99)),
		to: Following, fields: "Folders",
	},
	{
		name: "a boot has put back earlier content",
		from: Following, call: "Revert",
		to: Foreign, fields: "Sums",
	},

	// Saved states.
	{
		name: "the content has got its saved state",
		from: Diverged, call: "NoteSaved", args: with(uint64(1)),
		to: Diverged, fields: "Saved",
	},
	{
		name: "unique content is saved again",
		from: Diverged, call: "DoubtSaved",
		to: Diverged, fields: "Saved",
	},
	{
		name: "content that others have is not saved again",
		from: Following, call: "DoubtSaved",
		to: Following,
	},
	{
		name: "points have ended for lack of room",
		from: Following, call: "NoteShortened", args: with(noon),
		to: Following, fields: "ShortenedAt",
	},
	{
		name: "the runtime is recorded",
		from: Following, call: "NoteRuntime", args: with(time.Hour),
		to: Following, fields: "Runtime",
	},
	{
		name: "the suffix of the IDs is chosen",
		from: Following, call: "ChooseTag", args: with(uint64(1)),
		to: Following, fields: "Tag",
	},
	{
		name: "a saved state gets its number",
		from: Following, call: "NextNumber",
		to: Following, fields: "LastNumber",
	},

	// Earlier releases.
	{
		name: "the last version may lack a write",
		from: HandedOver, call: "Unseal",
		to: Authoring, fields: "Version Sums Ended",
	},
	{
		name: "a missed write is kept",
		from: Authoring, call: "KeepMissed", args: with("/db"),
		to: Authoring, reason: packstore.OwnData, fields: "Missed",
	},
	{
		name: "a missed write is kept from the journal",
		from: HandedOver, call: "ShieldMissed", args: with("/db", []string{"0/db"}),
		to: Tainted, reason: packstore.OwnData, fields: "Sums Ended EditedInJournal Missed",
	},
	{
		name: "a replay of format 2 gets its number",
		from: Following, call: "NextGeneration",
		to: Following, fields: "LastNumber Generation",
	},
	{
		name: "the old points get their anchor",
		from: Following, call: "AnchorChain", args: with("id", int64(1), false, noon),
		to: Following, fields: "Anchor",
	},
	{
		name: "no further old point follows",
		from: Following, call: "CloseChain", args: with(func(uint64) bool { return true }),
		to: Following, fields: "Generation",
	},
}

// before returns a state in which the transition has something to change.
func (tr transition) before() State {
	s := State{Phase: tr.from, Folders: []Mark{usb}, UnrecordedFrom: noon.Add(-time.Hour), Moves: true, Edit: Edit{Emptied: usb.Path}, Corrupt: [][]byte{{1}}}
	s.Copy = takeover.Copy{ID: "id", Version: takeover.Version{Token: 1}, Whole: tr.from.Whole()}
	s.Sums = tree.Sums{Outline: 5, Content: 6}
	s.Generation = 7
	s.Restored = []uint64{3}
	s.Saved = tr.call == "DoubtSaved"
	if tr.call == "UndoEdit" {
		s.Reason = packstore.Edited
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
			t.Errorf("%s: %s leads to %s, want %s", tr.name, tr.call, got, want)
		}
	}
}

func TestPackageCommentHasEachChangeOfPhase(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, tr := range transitions {
		from := "any|" + string(tr.from)
		if tr.from.Author() {
			from += "|an author"
		}
		// The table has the names of the constants, which differ from their values in case and by a hyphen.
		row := strings.ReplaceAll(fmt.Sprintf(`(?i)\t(%s) +%s +%s `, from, tr.to, tr.call), "-", "")
		if tr.from != tr.to && !regexp.MustCompile(row).Match(doc) {
			t.Errorf("%s: doc.go lacks the change from %s to %s by %s", tr.name, tr.from, tr.to, tr.call)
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
		s.Reason = packstore.Edited
		if !tr.apply(s).MustKeep() && ends[tr.call] == "" {
			t.Errorf("%s: %s gives up an edit", tr.name, tr.call)
		}
	}
}
