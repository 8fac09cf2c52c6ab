package reconcile

import "slices"

// MadeFrom records from which state of the Compose files a person has last made a container. Only that state may be
// adopted, because root has not consented to a later edit. The driver keeps the record up to date.
type MadeFrom struct {
	// Containers has the IDs of the loose containers, including those of parts that are not accepted yet.
	Containers []string `json:"containers,omitempty"`
	// Files identifies the state of the files. It changes with each edit.
	Files string `json:"files,omitempty"`
}

// WithLook returns the record after a later look. The files of that look count only if the look has found a new container.
func (m MadeFrom) WithLook(look MadeFrom) MadeFrom {
	if !slices.ContainsFunc(look.Containers, func(id string) bool { return !slices.Contains(m.Containers, id) }) {
		look.Files = m.Files
	}
	return look
}
