package service

import (
	"cmp"
	"path/filepath"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const maxWaitBytes = 64 << 10

// WaitsFor is in the detail of a service of which a part waits for a person. The command for that person follows.
// Releases up to 0.5 look for these words.
const WaitsFor = "waits for `"

// AwaitsPerson reports whether the holder of a service leaves its start to a person.
func AwaitsPerson(s api.Service) bool { return s.Device != "" && s.Cause == api.CauseAwaitsPerson }

// Wait is what the next run on a device must know of one that has waited for a person.
type Wait struct {
	Restarts uint64 `json:"restarts"` // of the definition
	// Unfinished is true if a migration has begun, and not all parts have started after it.
	Unfinished bool `json:"unfinished,omitempty"`
	// Lasts is true if a plain device would not start the parts at a boot.
	Lasts bool `json:"lasts,omitempty"`
	// Over is true if the next run is to start the parts.
	Over bool `json:"over,omitempty"`
	// Since is the time of the last stop between two runs, in Unix nanoseconds. An earlier start does not count.
	Since int64 `json:"since,omitempty"`
	// Edited is true if only a change of the folders between two runs is the reason to wait.
	Edited bool `json:"edited,omitempty"`
	// UntilChoice is true if a state that a person chooses with `edgeraft data` ends the wait.
	UntilChoice bool `json:"until_choice,omitempty"`
	// Stopped has the parts of a Compose project that a person has stopped, with spaces between them. They stay down
	// even if Over is true.
	Stopped string `json:"stopped,omitempty"`
}

// Stands reports whether there is a Wait that no command of edgeraft has ended.
func (w *Wait) Stands(restarts uint64) bool { return w != nil && !w.Over && w.Restarts == restarts }

// WaitFiles keep a Wait. A full card stops no service, so the Wait then only lasts until the next boot.
type WaitFiles struct{ UntilBoot, Lasting string }

// WaitFiles returns the files of a service.
func (r Root) WaitFiles(name string) WaitFiles {
	return WaitFiles{r.Path(filepath.Join(RuntimeDir, name, "wait.json")), r.Path(filepath.Join(AcceptedDir, name, "wait.json"))}
}

// Load returns nil if there is no Wait.
func (f WaitFiles) Load() *Wait { return cmp.Or(readWait(f.UntilBoot), readWait(f.Lasting)) }

func readWait(path string) *Wait {
	var w Wait
	if err := smallfile.ReadJSON(path, maxWaitBytes, &w); err != nil {
		return nil
	}
	return &w
}

// Store writes only the files that differ, so a call after an error completes it. nil removes the Wait.
func (f WaitFiles) Store(w *Wait) error {
	var lasting *Wait
	if w != nil && w.Lasts {
		lasting = w
	}
	return cmp.Or(writeWait(f.Lasting, lasting), writeWait(f.UntilBoot, w)) // it tries both
}

func writeWait(path string, w *Wait) error {
	last := readWait(path)
	if last == w || (last != nil && w != nil && *last == *w) {
		return nil
	}
	if w != nil {
		return smallfile.ReplaceJSON(path, w)
	}
	return smallfile.Remove(path)
}

// End lets the next run start the parts.
func (f WaitFiles) End() error {
	w := f.Load()
	if w == nil {
		return nil
	}
	w.Over = true
	w.Stopped = ""
	return f.Store(w)
}

// WaitingUnits returns the units of the services that wait for a person on this device.
func (r Root) WaitingUnits() (units []string) {
	for _, name := range r.AcceptedNames() {
		if w := r.WaitFiles(name).Load(); w != nil && !w.Over {
			accepted, _ := r.LoadAccepted(name) // without it, no supervisor runs
			units = append(units, accepted.Spec.Units...)
		}
	}
	return units
}
