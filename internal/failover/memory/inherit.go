package memory

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/reconcile"
)

// The files of the releases up to 0.5.
const (
	waitName   = "wait.json"
	imagesName = "images.json"
)

// formerWait says that a person has stopped the service, or some of its parts.
type formerWait struct {
	Restarts    uint64 `json:"restarts"`
	Unfinished  bool   `json:"unfinished"`
	Over        bool   `json:"over"` // only the Stopped parts wait
	Edited      bool   `json:"edited"`
	UntilChoice bool   `json:"until_choice"`
	Stopped     string `json:"stopped"` // with spaces between them
}

// formerImages has what has last run.
type formerImages struct {
	Images []api.UsedImage   `json:"images"`
	Unsent bool              `json:"unsent"`
	IDs    map[string]string `json:"ids"`
	Jobs   []string          `json:"jobs"`
}

func (f *File) formerFiles() []string {
	return slices.DeleteFunc([]string{f.inRun(waitName), f.onCard(waitName), f.onCard(imagesName)}, func(path string) bool {
		_, err := os.Stat(path)
		return err != nil
	})
}

// Inherit makes a memory from the files of an earlier release. Those name no start, so the present ones count as known.
// turn and order are the token and the Restarts of the last run here.
func (f *File) Inherit(facts reconcile.Facts, turn, order uint64) reconcile.Memory {
	wait, err := read[formerWait](f, waitName)
	if err != nil {
		wait = formerWait{Restarts: order, Over: true}
	}
	ran, _ := read[formerImages](f, imagesName) // without it, the cluster has the floors
	m := reconcile.Memory{Boot: facts.Boot, HolderToken: turn, Occasion: reconcile.Return, StartRequests: wait.Restarts, Notes: map[string]reconcile.Note{}}
	m.Record = reconcile.Record{Floors: ran.Images, Unfinished: wait.Unfinished}
	if !ran.Unsent {
		m.ClusterFloors = ran.Images
	}
	for _, o := range facts.ComposeRuns {
		m.ComposeRuns = append(m.ComposeRuns, o.Container)
	}
	for _, p := range facts.Parts {
		n := reconcile.Note{Container: p.Container, Image: p.Image, Done: slices.Contains(ran.Jobs, p.Name)}
		if id := cmp.Or(ran.IDs[p.Name], p.Image.ID); id != p.Image.ID {
			n.Image = reconcile.Image{ID: id, Reference: p.Tagged.Reference, Used: api.UsedImage{Part: p.Name}}
		}
		if !p.State.Active() { // a part that runs has outlasted the supervisor, or is a person's
			n.Start = p.Start
			n.StopExplained = true
		}
		if !n.Done {
			n.Hold = wait.holdOf(p)
		}
		m.Notes[p.Key] = n
	}
	return m
}

func (w formerWait) holdOf(p reconcile.Part) reconcile.Reason {
	switch {
	case w.Over && !slices.Contains(strings.Fields(w.Stopped), p.Name):
		return ""
	case w.Unfinished && p.Work == reconcile.Awaited:
		return reconcile.JobFailed
	case p.State == reconcile.Absent:
		return reconcile.NotMade
	case w.Over:
		return reconcile.WasStopped
	case w.Edited:
		return reconcile.WasEdited
	case w.UntilChoice || p.Unit:
		return reconcile.WasStopped
	}
	return reconcile.NotMade
}
