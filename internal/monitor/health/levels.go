package health

import "slices"

// traitsOf returns the traits of a member, and whether they are known.
func (f *Facts) traitsOf(id string) (Traits, bool) {
	if i := slices.IndexFunc(f.Traits, func(t Traits) bool { return t.Is(id) }); i >= 0 {
		return f.Traits[i], true
	}
	return Traits{}, false
}

// Below returns the names of the members whose release lacks a level of the replicated format, and of
// those whose level is unknown.
func (f *Facts) Below(level int) (older, unknown []string) {
	leader, _ := f.traitsOf(f.Status.Cluster.Leader)
	for _, m := range f.Status.Members {
		t, told := f.traitsOf(m.ID)
		switch {
		case max(t.Level, 1) >= level:
		case !told || (leader.Level == 0 && !m.Leader): // a leader of level 1 passes no levels on
			unknown = append(unknown, f.nameOf(m.ID))
		default:
			older = append(older, f.nameOf(m.ID))
		}
	}
	return older, unknown
}

func memberOutdated(f *Facts) (all []found) {
	older, _ := f.Below(f.Level)
	for _, name := range older {
		all = append(all, found{
			device: name,
			text:   name + " runs a version of edgeraft that is too old for this cluster.",
			detail: "It does not know all commands of the cluster. It may answer wrongly, or start a second copy of a service.",
			next:   "sudo apt install ./edgeraft_*.deb   (on " + name + ")",
		})
	}
	return all
}
