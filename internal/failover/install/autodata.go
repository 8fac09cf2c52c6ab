package install

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// AutoData, as a folder of --data, stands for the folders in which the service keeps its data.
const AutoData = "auto"

// dataChoice is the part of a draft that is about the places of its data.
type dataChoice struct {
	agentFolders []string
	observed     []places.Part // nil before the first look
}

func (o Options) autoData() bool { return o.Data != nil && slices.Contains(*o.Data, AutoData) }

// standby reports whether another device runs the service. Only that one can tell where the data is.
func (d *draft) standby() bool { return d.before.Device != "" && d.before.Device != d.device }

func (d *draft) observe(ctx context.Context, surveys []failover.Survey) {
	if d.observed != nil {
		return
	}
	var traces []failover.Trace
	for _, survey := range surveys {
		traces = append(traces, survey.Traces...)
	}
	observer := places.Observer{Thorough: true, AgentFolders: d.agentFolders}
	d.observed = observer.Observe(ctx, traces, d.Spec)
}

// chooseData implements AutoData. agree may be nil.
func (d *draft) chooseData(ctx context.Context, agree func(context.Context, string) (bool, error)) error {
	if d.standby() && len(d.definedData().Data) > 0 {
		return nil
	}
	surveys, err := d.survey(ctx)
	if err != nil {
		return err
	}
	d.observe(ctx, surveys)
	return d.chooseObserved(ctx, agree)
}

func (d *draft) chooseObserved(ctx context.Context, agree func(context.Context, string) (bool, error)) error {
	proven := len(d.Spec.Data) > 0
	var asked []string
	for _, c := range places.Decide(d.observed, d.Spec) {
		if c.Verdict != places.Ask || agree == nil || slices.Contains(asked, c.Path) {
			continue
		}
		asked = append(asked, c.Path)
		yes, err := agree(ctx, c.Question())
		if err != nil {
			return err
		}
		if yes {
			d.choose(c.Place)
			proven = true
		} else {
			d.Spec.Meant = addMeant(d.Spec.Meant, []string{c.Label()})
		}
	}
	var reasons []string
	for _, c := range places.Decide(d.observed, d.Spec) {
		if c.Verdict == places.Take {
			d.choose(c.Place)
			proven = proven || c.Proven()
		}
		reasons = append(reasons, "\n  "+c.Text(false))
	}
	d.excludeProjectFiles()
	switch {
	case proven:
		return nil
	case len(d.chosen) > 0:
		return fmt.Errorf("--data auto has found no file in %s; if the data will be there, name the folder: --data FOLDER", strings.Join(d.chosen, ", "))
	}
	return errors.New("--data auto has found no folder that it may take:" + strings.Join(reasons, "") + "\nName the folder with --data FOLDER, or leave out --data")
}

func (d *draft) choose(p places.Place) {
	for _, chosen := range d.chosen {
		if fspath.Within(p.Path, chosen) {
			return
		}
	}
	d.chosen = append(d.chosen, addData(&d.Spec, p.Path))
	if p.Executable == "" {
		return
	}
	// A standby may have another processor.
	if pattern := strings.TrimPrefix(p.Executable, filepath.Clean(p.Path)); !slices.Contains(d.Spec.Exclude, pattern) {
		d.Spec.Exclude = append(slices.Clone(d.Spec.Exclude), pattern)
	}
}

// noteData says for each unit and mount what follows, what stays, and where edgeraft cannot tell.
func (d *draft) noteData(ctx context.Context, surveys []failover.Survey) {
	if d.standby() {
		return
	}
	d.observe(ctx, surveys)
	d.observeLinks()
	for _, c := range places.Decide(d.observed, d.Spec) {
		d.note("%s", c.Text(slices.Contains(d.chosen, c.Path)))
	}
	d.noteProjectFiles()
}
