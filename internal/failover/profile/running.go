package profile

import "slices"

// Adopt returns what would change if a container that runs were made anew from its files.
func Adopt(would, is Part) Differences {
	all := Remounts(would, is)
	if would.Program.Digest != is.Program.Digest {
		all.add(Unequal, is.Name, "%s runs another image than %s is now", is.Label(), would.Program.Name)
		return all // the image has a say in the user and the settings
	}
	if would.User != is.User {
		all.add(Unequal, is.Name, "%s runs as %s, and would run as %s", is.Label(), is.shownUser(), would.shownUser())
	}
	for _, s := range slices.Concat(is.Settings, would.Settings) {
		now, _ := is.setting(s)
		if next, _ := would.setting(s); next.Sum != now.Sum {
			all.add(Unequal, s.Name, "%s would change", s.label(is))
		}
	}
	return all
}

// Remounts returns the mounts of a container that would change. The weight is OtherData if the container
// would no longer see files that it may have written.
func Remounts(would, is Part) (all Differences) {
	for _, m := range is.Mounts {
		weight := Unequal
		if !m.ReadOnly && (m.Content == Folder || m.Content == Share) {
			weight = OtherData
		}
		switch next, ok := would.mount(m.Target); {
		case !ok:
			all.add(weight, m.Source, "%s has %s at %s, and would lose it", is.Label(), m.origin(), m.Target)
		case next.origin() != m.origin():
			all.add(weight, m.Source, "%s has %s at %s, and would get %s", is.Label(), m.origin(), m.Target, next.origin())
		}
	}
	for _, m := range would.Mounts {
		if _, ok := is.mount(m.Target); !ok {
			all.add(Unequal, m.Source, "%s would get %s over its own files in %s", is.Label(), m.origin(), m.Target)
		}
	}
	return all
}

// Outside returns the processes of a part that are not in a control group, so that its kill would miss them.
func (p Part) Outside(group string) (all Differences) {
	for _, process := range p.Processes {
		if process.Group != "" && !below(process.Group, group) {
			all.add(CannotStart, process.Command, "the process %s of %s runs in %s, where edgeraft cannot end it", process.Command, p.Label(), process.Group)
		}
	}
	return all
}
