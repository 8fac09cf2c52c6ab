package reconcile

import "slices"

// Making tells from which files a person has last made a container. Only those files may be adopted, because a later
// edit has no consent of root. The driver keeps it up to date.
type Making struct {
	Containers []string `json:"containers,omitempty"` // the loose ones, also of parts that are not accepted yet
	Files      string   `json:"files,omitempty"`      // changes with each edit
}

// Then adds a later look. Its files count if it has found a new container.
func (m Making) Then(look Making) Making {
	if !slices.ContainsFunc(look.Containers, func(id string) bool { return !slices.Contains(m.Containers, id) }) {
		look.Files = m.Files
	}
	return look
}
