package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Label returns the name of a member for people: with its short ID if another member has the same name.
func Label(members []api.Member, id string) string {
	i := slices.IndexFunc(members, func(m api.Member) bool { return m.ID == id })
	if i < 0 || members[i].Name == "" {
		return format.ShortID(id)
	}
	name := members[i].Name
	if slices.ContainsFunc(members, func(m api.Member) bool { return m.ID != id && m.Name == name }) {
		return name + " (" + format.ShortID(id) + ")"
	}
	return name
}

// IDOf returns the ID of the member with a label. It returns any other text unchanged.
func IDOf(members []api.Member, label string) string {
	for _, m := range members {
		if Label(members, m.ID) == label {
			return m.ID
		}
	}
	return label
}

// WithLabels returns the subject of a finding with labels in place of the IDs of members.
func WithLabels(members []api.Member, subject string) string {
	for _, m := range members {
		subject = strings.ReplaceAll(subject, m.ID, Label(members, m.ID))
	}
	return subject
}

// Labelled returns a copy of a status for display, with labels in place of the names of members.
func Labelled(s api.Status) api.Status {
	labels := map[string]string{}
	for _, m := range s.Members {
		labels[m.ID] = Label(s.Members, m.ID)
	}
	s.Node.Name = cmp.Or(labels[s.Node.ID], s.Node.Name)
	s.Cluster.LeaderName = cmp.Or(labels[s.Cluster.Leader], s.Cluster.LeaderName)
	s.Members = slices.Clone(s.Members)
	for i, m := range s.Members {
		s.Members[i].Name = labels[m.ID]
	}
	s.Locks = slices.Clone(s.Locks)
	for i, l := range s.Locks {
		s.Locks[i].OwnerName = cmp.Or(labels[l.Owner], l.OwnerName)
	}
	return s
}
