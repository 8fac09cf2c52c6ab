package places

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

const (
	// largeBytes is the size from which a folder may not fit on the card of a standby.
	largeBytes = 8 << 30
	// libraryBytes of video, audio and photos are more than the pictures of a web site.
	libraryBytes = 100 << 20
)

// Verdict says what happens to a place at a failover.
type Verdict int

// The verdicts.
const (
	ignore  Verdict = iota // it is not worth a word
	Follows                // it lies in a folder of --data, or in one to Take
	Take                   // it should follow, and --data auto takes it
	Ask                    // --data auto takes it if a person agrees
	Strands                // it is data, but cannot follow as it is
	Stays                  // it belongs to the device, or lies elsewhere
	Unknown                // no data of the part was found
)

// Decision is the Verdict on one place of a part. For Unknown, Place is empty.
type Decision struct {
	Part string
	Place
	Verdict Verdict
	Why     string // a clause that can follow "because"
}

// Decide judges all places, given the folders that follow already. Each part gets at least one Decision,
// and so does each mount. The folders to Take do not overlap.
func Decide(parts []Part, spec service.Spec) (all []Decision) {
	moving := slices.AppendSeq(spec.Data, maps.Keys(spec.DataLinks))
	var takeable []string
	for _, part := range parts {
		for _, p := range part.Places {
			if verdict, _ := judge(p, moving); verdict == Take {
				takeable = append(takeable, p.Path)
			}
		}
	}
	taken := map[string]bool{}
	for _, part := range parts {
		found := false
		told := map[string]bool{}
		for _, p := range part.Places {
			d := Decision{Part: part.Name, Place: p}
			d.Verdict, d.Why = judge(p, moving)
			if d.Verdict != ignore && (taken[p.Path] || below(p.Path, takeable)) {
				d.Verdict = Follows
				d.Why = "it lies in another folder"
			}
			if d.Verdict == Take {
				taken[p.Path] = true
			}
			// Of a unit, a person needs to know the folder, not each place in it.
			repeats := false
			if d.Verdict == Follows && !part.Container {
				d.Path = cmp.Or(folderWith(p.Path, moving), p.Path)
				repeats = told[d.Path] || below(p.Path, takeable)
				told[d.Path] = true
			}
			found = found || (d.Verdict != ignore && (d.Verdict != Stays || part.Container || p.Mount.Remote()))
			if d.Verdict != ignore && !repeats {
				all = append(all, d)
			}
		}
		if !found {
			all = append(all, Decision{Part: part.Name, Verdict: Unknown, Why: whyUnknown(part)})
		}
	}
	return all
}

func whyUnknown(part Part) string {
	switch {
	case part.Container:
		return "it has no volume. What it writes stays behind in the container"
	case part.Running:
		return "it has no file open for writing, and no folder of its own with files"
	}
	return "it does not run here, and has no folder of its own with files"
}

// copyOut takes the whole folder, because a database keeps its last changes beside its file.
const copyOut = "To keep it, stop the project, copy its whole folder out with `docker compose cp`, mount the copy, and type `docker compose up -d`"

func judge(p Place, moving []string) (Verdict, string) {
	switch {
	case p.Path != "" && fspath.WithinAny(p.Path, moving...):
		return Follows, ""
	case p.Kind == Layer:
		return Strands, "it lies in the container. " + copyOut
	case p.ReadOnly:
		return Stays, "it is mounted read-only"
	case p.Anonymous && p.Path == "":
		return Strands, "its volume has another name on each device. Mount a folder or a named volume in its place"
	case p.Anonymous:
		return Strands, "its volume has another name on each device. Stop the project, copy the volume with `cp -aT " + format.Word(p.Path) + " FOLDER`, mount that folder in its place, and type `docker compose up -d`"
	case p.Path == "":
		return Stays, "Docker mounts it from elsewhere"
	case p.Mount.Network():
		return Stays, "it is on a network file system (" + p.Mount.Type + "). Mount it on each device"
	case p.Mount.Opaque():
		return Stays, "other devices may share its file system (" + p.Mount.Type + "). If it is on a local disk, add: " + dataFlag(p)
	}
	judgeKind := judgeOfUnit
	if p.Clues&Mounted != 0 {
		judgeKind = judgeMount
	}
	if verdict, why := judgeKind(p); verdict != Take {
		return verdict, why
	}
	return judgeFolder(p, moving)
}

func judgeMount(p Place) (Verdict, string) {
	switch {
	case path.Base(p.Path) == "docker.sock":
		return Stays, "it is Docker's socket. Containers that are started through it are outside of the service, and may run on two devices at once"
	case !p.Device && below(p.Path, []string{"/var/cache"}):
		return Stays, "it seems to be a cache. If it has data, add: " + dataFlag(p)
	case p.Device || fspath.WithinAny(p.Path, deviceTrees...) || fspath.WithinAny(p.Path, scratchTrees...):
		return Stays, "it belongs to this device"
	case fspath.Within(p.Target, "/var/log"):
		return Stays, "it seems to have logs. If it has data, add: " + dataFlag(p)
	case p.Kind == Special:
		return Stays, "it is a socket, a pipe or a device"
	case p.Mount.Memory():
		return Stays, "it is in memory"
	}
	return Take, ""
}

// judgeOfUnit drops what a unit merely touches.
func judgeOfUnit(p Place) (Verdict, string) {
	strong := p.Clues&(Open|State) != 0
	switch {
	case p.Kind == Missing && p.Clues&State != 0:
		return Take, ""
	case p.Kind == Missing || p.Kind == Special || p.Device || p.Common || p.Mount.Memory() || fspath.WithinAny(p.Path, deviceTrees...):
		return ignore, ""
	case fspath.Within(p.Path, "/var/cache") && p.Files > 0:
		return Stays, "it is a cache"
	case fspath.WithinAny(p.Path, scratchTrees...) || (transient(path.Base(p.Path)) && p.Clues&State == 0):
		return ignore, ""
	case p.Files == 0 && (p.Clues&(State|Owned|Named) == 0 || fspath.WithinAny(p.Path, softwareTrees...)):
		return ignore, ""
	case p.Code || (p.Clues == Works && p.Kind == Folder && p.Changed.IsZero()): // nothing there is the program's work
		return Stays, "it has the program's code. If the program also writes there, add: " + dataFlag(p)
	case p.Clues == Packaged && !fspath.WithinAny(p.Path, softwareTrees...):
		return Stays, "only its package points to it. If the program uses it, add: " + dataFlag(p)
	case p.Foreign && !fspath.WithinAny(p.Path, softwareTrees...):
		return Stays, "the program cannot write there. To copy it all the same, add: " + dataFlag(p)
	case strong || !fspath.WithinAny(p.Path, softwareTrees...):
		return Take, ""
	case p.Clues&(Owned|Writable) != 0 && p.Clues&Packaged == 0 && !p.Foreign:
		return Take, ""
	case fspath.Within(p.Path, "/etc"):
		return Stays, "it is configuration. Keep it equal on all devices"
	}
	return Stays, "it is installed software. If it has your own files, add: " + dataFlag(p)
}

// judgeFolder looks for the reasons against a place that has data.
func judgeFolder(p Place, moving []string) (Verdict, string) {
	for _, folder := range moving {
		if !fspath.Within(folder, p.Path) {
			continue
		}
		if p.Files == 0 && p.Clues&Mounted == 0 {
			return ignore, ""
		}
		return Strands, "only " + folder + " of it is replicated"
	}
	switch {
	case p.Service != "":
		return Stays, "it overlaps with a folder of the service " + p.Service + ", which may run on another device"
	case p.Kind == File && p.Clues&Mounted != 0:
		return Strands, "it is a single file, and only folders are replicated. Add :ro if the program only reads it. " + copyOut
	case p.Kind == File:
		return Strands, "it is a single file, and only folders are replicated. Move it into a folder, and name that with --data"
	case p.Inner != "":
		return Strands, "another file system is mounted at " + p.Inner + ". Name the folders beside that with --data"
	case p.Lure != "":
		return Ask, "another user could have placed the link " + p.Lure + ", which leads there"
	case p.Common:
		return Ask, "it may have the files of other programs"
	case p.Personal && p.Clues == Named:
		return Ask, "it is a person's folder, which the program may only read"
	case p.Rival != "":
		return Ask, "the program " + p.Rival + " also writes there"
	case p.MediaBytes >= libraryBytes && p.MediaBytes > p.Bytes/2:
		return Ask, "it is a media library of at least " + format.Size(uint64(p.Bytes))
	case p.Bytes >= largeBytes:
		return Ask, "it has at least " + format.Size(uint64(p.Bytes))
	}
	return Take, p.Clues.reason()
}

// Proven reports whether a choice of this place alone is a success. An empty folder may be the wrong
// one, unless the service declares it.
func (p Place) Proven() bool { return p.Files > 0 || p.Clues&(Mounted|State) != 0 }

// mayLose reports whether the place does not follow, although it is meant for lasting data.
func (d Decision) mayLose() bool {
	return (d.Verdict == Take || d.Verdict == Ask || d.Verdict == Strands) && !transientTarget(d.Target)
}

// Lost reports whether the place has data that does not follow. A file with settings is compared by the standbys, so
// it counts only if it was written after a time.
func (d Decision) Lost(since time.Time) bool {
	if d.isSettings() {
		return d.mayLose() && d.Changed.After(since)
	}
	return d.mayLose() && (!d.Changed.IsZero() || d.Kind == Layer)
}

// AtRisk is Lost for a new definition. An empty place counts too, because a program may have its data only in memory until
// it stops, as Redis has.
func (d Decision) AtRisk() bool {
	return !d.isSettings() && (d.Lost(time.Time{}) || (d.mayLose() && d.Files == 0))
}

// isSettings reports whether the place is a single file whose name is that of configuration. JSON often has data.
func (p Place) isSettings() bool {
	name := cmp.Or(p.Target, p.Path)
	switch end := path.Ext(name); {
	case p.Kind != File || end == ".json":
		return false
	case end == "":
		return fspath.Within(name, "/etc")
	}
	return hasSuffix(name, settingSuffixes)
}

// folderWith returns the one of folders that has p, or "".
func folderWith(p string, folders []string) string {
	for _, folder := range folders {
		if fspath.Within(p, folder) {
			return folder
		}
	}
	return ""
}

// below is fspath.WithinAny, without the folders themselves.
func below(p string, folders []string) bool {
	return p != "" && p != "/" && fspath.WithinAny(path.Dir(p), folders...)
}
