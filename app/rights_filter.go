package app

import (
	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
)

// readable returns the keys with a prefix that the request may read.
func (req *request) readable(prefix string) kv.Selection {
	if grant := req.grant(); grant != nil {
		return access.Covered(grant.Read, kv.Select(prefix))
	}
	return kv.Select(prefix)
}

// seesCommands reports whether a watch of the request may show commands.
func (req *request) seesCommands() bool { return req.grant() == nil || req.grant().Propose }

// visibleStatus returns the part of the status that the request may see. It copies the allowed fields, so that a new
// field is hidden by default.
func (req *request) visibleStatus(whole api.Status) api.Status {
	grant := req.grant()
	if grant == nil {
		return whole
	}
	part := api.Status{
		Grant:  grant.Name,
		Answer: api.Answer{Text: "This socket is limited to the grant " + grant.Name + ".", Detail: "For the health of the cluster, type: sudo edgeraft status"},
		Node:   whole.Node, Cluster: whole.Cluster,
		Locks:    only(whole.Locks, func(l api.Lock) bool { return grant.Allows(access.Lock, l.Name) }),
		Objects:  only(whole.Objects, func(o api.Object) bool { return grant.Allows(access.Object, o.Name) }),
		Findings: []api.Finding{}, Members: []api.Member{}, Services: []api.Service{},
	}
	// Package replicated needs the sizes to decide whether it can do without a checkpoint that would lose data.
	if len(part.Objects) > 0 {
		part.State = api.State{Bytes: whole.State.Bytes, LimitBytes: whole.State.LimitBytes}
	}
	return part
}

// permittedReport removes from the report of a grant what only root's wrappers may report: data, a forced pin, and
// warnings. A warning tells an administrator what to type.
func (req *request) permittedReport(r api.ProgramReport) api.ProgramReport {
	if req.grant() != nil {
		r.Data = nil
		r.Alone = false
		r.Warnings = nil
	}
	return r
}

// only returns a new slice, which is never nil, with the elements that keep accepts.
func only[T any](all []T, keep func(T) bool) []T {
	kept := []T{}
	for _, x := range all {
		if keep(x) {
			kept = append(kept, x)
		}
	}
	return kept
}
