package profile

import "slices"

// NamedFile is a file that the configuration of a part names, such as a certificate.
type NamedFile struct {
	// Name is the path as the program sees it, and Path the one on this device.
	Name string `json:"name"`
	Path string `json:"-"`
	// Sum and Modified are as in a Setting.
	Sum      string `json:"sum"`
	Modified int64  `json:"modified,omitempty"`
}

// named compares only what both devices name. If one names more, its configuration differs, or the other device has a
// release that does not look.
func (c *comparison) named(ours, theirs Part, settled []string) {
	for _, got := range slices.Concat(ours.Named, ours.Absent) {
		i := slices.IndexFunc(theirs.Named, func(f NamedFile) bool { return f.Name == got.Name })
		if i < 0 || below(got.Path, settled...) {
			continue
		}
		switch want := theirs.Named[i]; {
		case got.Sum == want.Sum:
		case got.Sum == "":
			c.found.add(Unequal, got.Path, "it lacks %s, which %s has", got.Path, c.holder)
		case got.Modified > want.Modified:
			c.found.addChange(got.Path, "%s differs from that on %s, and is newer", got.Path, c.holder)
		default:
			c.found.add(Unequal, got.Path, "%s differs from that on %s", got.Path, c.holder)
		}
	}
}
