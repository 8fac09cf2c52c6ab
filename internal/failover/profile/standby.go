package profile

import "cmp"

// Missing returns what keeps the parts of a device from starting. The folders in follows arrive with the service.
func (p Profile) Missing(follows []string) (all Differences) {
	for _, part := range p.Parts {
		for _, lack := range part.Lacks {
			if !below(lack.Name, follows...) {
				all.add(CannotStart, lack.Name, "%s %s of %s is missing", lack.Role, lack.Name, part.Name)
			}
		}
	}
	return all
}

// Holder is the device with which a standby compares itself.
type Holder struct {
	Name    string  `json:"name"`
	Profile Profile `json:"profile"`
}

// Compare returns what would be worse on a standby than on the holder. Both profiles have sums under
// the same key. The folders in follows are copied to the same paths.
func (h Holder) Compare(standby Profile, follows []string) Differences {
	c := comparison{holder: h.Name, follows: follows}
	for _, theirs := range h.Profile.Parts {
		ours, ok := standby.part(theirs)
		if !ok {
			c.found.add(CannotStart, theirs.Name, "its files lack %s, which %s runs", theirs.Label(), h.Name)
			continue
		}
		c.programs(ours.Kind, ours.Program, theirs.Program)
		if ours.User != theirs.User {
			c.found.add(Unequal, "user", "%s runs as %s, and on %s as %s", ours.Label(), ours.shownUser(), h.Name, theirs.shownUser())
		}
		lacking := c.mounts(ours, theirs)
		c.settings(ours, theirs, lacking)
		c.named(ours, theirs, lacking)
	}
	for _, ours := range standby.Parts {
		for _, o := range ours.Objects {
			c.found = append(c.found, h.CompareObject(o)...)
		}
		if _, ok := h.Profile.part(ours); !ok {
			c.found.add(Unequal, ours.Name, "its files have %s, which %s does not run", ours.Label(), h.Name)
		}
	}
	return c.found
}

func (p Part) shownUser() string {
	if p.User == "" {
		return "the default user"
	}
	return p.User
}

type comparison struct {
	holder  string
	follows []string
	found   Differences
}

// programs allows a newer one, because standbys are upgraded first.
func (c *comparison) programs(kind Kind, ours, theirs Program) {
	const text = "it has %s %s (%s) than %s (%s)"
	switch {
	case kind != Container && olderPackage(ours, theirs):
		c.found.addProgram(ours.Name, text, "an older", ours.Name, ours.Version, c.holder, theirs.Version)
	case kind == Container && ours.Precedes(theirs):
		c.found.addProgram(ours.Name, text, "an older", ours.Name, ours.Against(theirs), c.holder, theirs.Against(ours))
	case kind == Container && ours.Lags(theirs):
		c.found.addProgram(ours.Name, text, "another", ours.Name, ours.Against(theirs), c.holder, theirs.Against(ours))
	}
}

// copied reports whether a mount shows any folder that follows the service.
func (c *comparison) copied(m Mount) bool {
	for _, folder := range c.follows {
		if below(m.Source, folder) || (below(folder, m.Source) && m.Content != Special && !m.ReadOnly) {
			return true
		}
	}
	return false
}

// mounts returns the sources, of both devices, whose files need no comparison any more.
func (c *comparison) mounts(ours, theirs Part) (settled []string) {
	for _, want := range theirs.Mounts {
		got, ok := ours.mount(want.Target)
		sameSource := got.Source == want.Source
		switch {
		case c.copied(want) && !ok:
			c.found.add(OtherData, want.Source, "%s would not see the copy in %s at %s", ours.Label(), want.Source, want.Target)
		case c.copied(want) && !sameSource:
			c.found.add(OtherData, want.Source, "%s would mount %s at %s, and the copy is in %s", ours.Label(), got.origin(), want.Target, want.Source)
		case c.copied(want):
			continue
		case !ok:
			c.found.add(Unequal, cmp.Or(want.Source, want.Target), "%s has no mount at %s, where %s has %s", ours.Label(), want.Target, c.holder, want.origin())
		case lacks(got, want):
			c.found.add(CannotStart, got.Source, "%s needs %s, which is a %s on %s, and %s here", ours.Label(), got.Source, want.Content, c.holder, got.Content.shown())
		case !sameSource && got.Volume == "" && want.Volume == "" && want.Content != Special:
			c.found.add(Unequal, got.Source, "%s mounts %s at %s, and on %s %s", ours.Label(), got.Source, want.Target, c.holder, want.Source)
		default:
			continue
		}
		settled = append(settled, want.Source, got.Source)
	}
	return settled
}

// lacks reports whether a container would find nothing where the holder's finds something. Docker makes
// an empty folder for a missing source, which is right only for data that stays on its device.
func lacks(got, want Mount) bool {
	switch {
	case got.Volume != "" || want.Volume != "":
		return false
	case want.Content == File:
		return got.Content != File
	case want.Content == Share || (want.Content == Folder && want.ReadOnly):
		return got.Content != Folder && got.Content != Share
	}
	return false
}

func (c Content) shown() string {
	switch c {
	case Nothing:
		return "missing"
	case EmptyFolder:
		return "an empty folder"
	}
	return "a " + string(c)
}

func (c *comparison) settings(ours, theirs Part, settled []string) {
	skipped := func(s Setting) bool {
		return s.Kind == Path && (below(s.Name, c.follows...) || below(s.Name, settled...))
	}
	for _, want := range theirs.Settings {
		got, ok := ours.setting(want)
		switch {
		case skipped(want):
		case !ok && want.Needed:
			c.found.add(CannotStart, want.Name, "it lacks %s, which %s has", want.label(ours), c.holder)
			settled = append(settled, want.Name)
		case !ok:
			c.found.add(Unequal, want.Name, "it lacks %s, which %s has", want.label(ours), c.holder)
		case got.Sum == want.Sum || got.Arch != want.Arch:
		case want.Kind == Grant:
			c.found.add(CannotStart, "grant:"+want.Name, "the grant %s has other rights than on %s (see: sudo edgeraft access list)", want.Name, c.holder)
		case got.Modified > want.Modified: // as on a former holder, whose file may be the right one
			c.found.addChange(want.Name, "%s differs from that on %s, and is newer", want.label(ours), c.holder)
		default:
			c.found.add(Unequal, want.Name, "%s differs from that on %s", want.label(ours), c.holder)
		}
	}
	for _, got := range ours.Settings {
		if _, ok := theirs.setting(got); !ok && !skipped(got) {
			c.found.addChange(got.Name, "it has %s, which %s lacks", got.label(ours), c.holder)
		}
	}
}
