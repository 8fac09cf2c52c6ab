package main

import (
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/raft"
)

// The types in this file add the fields that release 0.1 printed.

// whyJSON is the JSON of why.
type whyJSON struct {
	api.Finding
	Healthy bool   `json:"healthy"`
	Cause   string `json:"cause"`
}

func whyJSONOf(f api.Finding) whyJSON {
	return whyJSON{Finding: f, Healthy: f.Level == api.LevelFine, Cause: strings.TrimSpace(f.Text + " " + f.Detail)}
}

// survivorJSON is the JSON of recover --show.
type survivorJSON struct {
	api.Status
	ClusterID          string      `json:"cluster_id"`
	ID                 string      `json:"id"`
	Name               string      `json:"name"`
	Running            bool        `json:"running"`
	LastTerm           uint64      `json:"last_term"`
	LastIndex          uint64      `json:"last_index"`
	Commit             uint64      `json:"commit"`
	Leader             string      `json:"leader,omitempty"`
	Removed            bool        `json:"removed,omitempty"`
	RecoveredElsewhere bool        `json:"recovered_elsewhere,omitempty"`
	Quorum             int         `json:"quorum"`
	Heard              int         `json:"heard"` // voters, with this device
	Others             []otherJSON `json:"others"`
}

type otherJSON struct {
	api.Member
	Heard bool `json:"heard"`
}

func survivorJSONOf(st api.Status) survivorJSON {
	s := survivorJSON{
		Status: st, ClusterID: st.Cluster.ID, ID: st.Node.ID, Name: st.Node.Name, Running: st.Node.PID != 0,
		LastTerm: st.Node.LastTerm, LastIndex: st.Node.Last, Commit: st.Node.Commit,
		Leader: st.Cluster.Leader, Removed: st.Node.State == "removed", Others: []otherJSON{},
	}
	s.RecoveredElsewhere = slices.ContainsFunc(st.Findings, func(f api.Finding) bool { return f.Code == "recovered_without" })
	voters := 0
	for _, m := range st.Members {
		heard := (m.Self && s.Running) || heardLately(st, m)
		if m.Role == raft.Voter.String() {
			voters++
			if heard {
				s.Heard++
			}
		}
		if !m.Self {
			s.Others = append(s.Others, otherJSON{m, heard})
		}
	}
	s.Quorum = voters/2 + 1
	return s
}
