package profile

import "slices"

// SubjectArchitecture accepts all differences of architecture.
const SubjectArchitecture = "architecture"

// Crossing is the way of a part's data from one architecture to another. Some files survive it, such as those of
// SQLite, and others do not, such as those of PostgreSQL. Only a trial tells.
type Crossing struct {
	Part string `json:"part"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Crossings returns those of a failover to a standby.
func (h Holder) Crossings(standby Profile) (all []Crossing) {
	for _, theirs := range h.Profile.Parts {
		if ours, _ := standby.part(theirs); ours.Arch != "" && theirs.Arch != "" && ours.Arch != theirs.Arch {
			all = append(all, Crossing{Part: theirs.Name, From: theirs.Arch, To: ours.Arch})
		}
	}
	return all
}

// CompareArchitectures returns a Difference for the crossings that are not proven.
func (h Holder) CompareArchitectures(standby Profile, proven []Crossing) (found Differences) {
	for _, c := range h.Crossings(standby) {
		if !slices.Contains(proven, c) {
			found.addProgram(SubjectArchitecture, "its architecture is %s, and it may not read the data that %s writes as %s; `service test` finds out", c.To, h.Name, c.From)
		}
	}
	return found
}
