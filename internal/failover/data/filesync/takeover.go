package filesync

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/service/filestatus"
)

// setupTime is the age up to which a copy that began empty gives way to older files of another device.
const setupTime = 24 * time.Hour

// RefusedError means that the program must not start on this device, because it would get the wrong files.
type RefusedError struct {
	reason string
	holder string
}

func (e *RefusedError) Error() string { return e.reason }

// Holder returns the ID of the device that has the right files, or "". The lock should move there.
func (e *RefusedError) Holder() string { return e.holder }

// inspect begins the pass of a takeover, and decides which side wins. It changes no file on either
// side. The caller must close the root of the pass.
func (l *Locked) inspect(ctx context.Context) (*pass, error) {
	p, err := l.begin(ctx, true)
	if err != nil {
		return nil, err
	}
	if err := l.decide(ctx, p); err != nil {
		_ = p.root.Close()
		return nil, err
	}
	if l.wins != folderWins && l.inUse != nil && l.inUse() {
		_ = p.root.Close()
		return nil, &RefusedError{reason: "the program was started by hand, and the cluster has newer files"}
	}
	return p, nil
}

// decide sets wins and lineage.
func (l *Locked) decide(ctx context.Context, p *pass) (err error) {
	// The head is older than this check. So if another device gets the lock after the check, its
	// version is newer than the head and makes the next save fail.
	if err := l.checkHeld(ctx); err != nil {
		return err
	}
	if _, err := l.identify(ctx); err != nil {
		return err
	}
	if l.epoch, err = ensureEpoch(ctx, l.store.cluster); err != nil {
		return err
	}
	h := p.head
	restored := h.restoredSince(p.state.Epoch, l.epoch)
	last := p.state.wrote(h.version) && !restored
	newcomer := !last && (p.state.ID == "" || (h.Origin != "" && h.Origin != p.state.Origin))
	if restored || newcomer {
		p.state.base = base{} // every file that differs goes aside
	}
	l.lineage = h.lineage
	l.wins = clusterWins
	switch {
	case last:
		l.wins = folderWins
	case h.Format == filestatus.FormatIncomplete:
		// After a restore, the device that made the incomplete copy still has the rest.
		if !restored || h.Member != l.member || p.isEmpty() {
			return l.refuseIncomplete(ctx, h)
		}
		p.found.keepBehind()
	case h.tree.files() == 0:
		l.beginLineage(p)
	case h.BeganEmpty == 0 || !newcomer || restored || p.found.within(h.tree):
	case time.Since(time.UnixMilli(h.BeganEmpty)).Abs() < setupTime && p.found.predates(time.UnixMilli(h.BeganEmpty)):
		l.tell("the program began with an empty folder on another device; the older files of this device replace what it wrote there")
		l.beginLineage(p)
	default:
		refused := &RefusedError{reason: fmt.Sprintf("the program began with an empty folder on another device, and this device has other files; "+
			"to keep these, type `edgeraft files remove %[1]s`; to use those of the cluster, type `edgeraft files accept %[1]s`", l.store.name)}
		return errors.Join(refused, l.report(ctx, l.member, []filestatus.Problem{{Kind: filestatus.Conflict}}))
	}
	return nil
}

// beginLineage makes the folder of this device the origin of all later versions.
func (l *Locked) beginLineage(p *pass) {
	l.wins = folderWins
	l.lineage = lineage{Origin: l.id}
	if p.found.within(nil) {
		l.lineage.BeganEmpty = time.Now().UnixMilli()
	}
}

func (l *Locked) refuseIncomplete(ctx context.Context, h head) error {
	missing := "some files"
	var r filestatus.Report
	got, err := l.store.cluster.Get(ctx, l.store.reportPrefix(), client.GetOptions{Stale: true})
	if err == nil && json.Unmarshal(got.Value, &r) == nil && len(r.Problems) > 0 && r.Problems[0].Kind == filestatus.Behind {
		missing = fmt.Sprintf("%q (%s)", r.Problems[0].File, r.Problems[0].Why)
	}
	return &RefusedError{holder: h.Member, reason: fmt.Sprintf(
		"only %s has the newest version of %s; run the program there, or give up that version with `edgeraft files accept %s`",
		cmp.Or(h.Device, "the last owner"), missing, l.store.name)}
}

// claim saves a version of this tenure. After that no older owner can save. Then claim puts the
// files in place.
func (l *Locked) claim(ctx context.Context) error {
	p, err := l.inspect(ctx)
	if err != nil {
		return err
	}
	defer p.root.Close()
	p.merge(l.wins)
	var placed tree
	if l.wins == folderWins {
		err = l.claimWithOwnFiles(ctx, p)
	} else if err = p.relabel(ctx, l.version(p.head.Format == filestatus.FormatIncomplete || p.keepsOutgrown())); err == nil {
		placed, err = p.place(ctx)
	}
	if err != nil {
		return err
	}
	if err := p.remember(placed, false); err != nil {
		return err
	}
	l.scanner.done = nil // the next pass reports the files that stay behind
	return l.report(ctx, l.member, nil)
}

func (l *Locked) claimWithOwnFiles(ctx context.Context, p *pass) error {
	// After a power cut at any later point, this device still knows that it has the newest files.
	next := p.state
	if next.wrote(p.head.version) {
		next.ID = p.head.ID
	}
	next.Next = l.id
	next.Epoch = l.epoch
	if err := p.write(next); err != nil {
		return err
	}
	if p.head.tree.files() == 0 && p.changed { // an interrupted first save must not pass for an empty folder
		if err := p.relabel(ctx, l.version(true)); err != nil && !isFull(err) {
			return err
		}
	}
	return l.publish(ctx, p)
}

// keepsOutgrown reports whether the plan keeps a file of which the cluster has only an old version.
func (p *pass) keepsOutgrown() bool {
	for name, s := range p.found.skipped {
		if s.outgrown && p.head.tree[name].exists() && !p.todo.take[name] {
			return true
		}
	}
	return false
}

// within reports whether a tree has all data of the scan.
func (all *scan) within(t tree) bool {
	for name, e := range all.tree {
		if !e.Dir && name != IgnoreFile && !e.sameContent(t[name]) {
			return false
		}
	}
	return !all.incomplete()
}

// predates reports whether a file was last written before a time.
func (all *scan) predates(t time.Time) bool {
	for _, f := range all.files {
		if f.name != IgnoreFile && time.Unix(0, f.MTime).Before(t) {
			return true
		}
	}
	return false
}

// keepBehind keeps the cluster's old versions from replacing the files that could not be saved.
func (all *scan) keepBehind() {
	for name, s := range all.skipped {
		s.replaceable = false
		all.skipped[name] = s
	}
}
