package app

import (
	"cmp"
	"slices"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
)

// readablePage is Store.List with only the keys that the request may read.
func (s *Server) readablePage(req *request, q kv.ListQuery) kv.List {
	grant := req.grant()
	if grant == nil {
		return s.Store.List(q)
	}
	if prefix, exact := access.Narrow(grant.Read, q.Prefix); exact {
		q.Prefix = prefix
		return s.Store.List(q)
	}
	// One list for each prefix would not show one moment.
	return pageOf(s.readableKeys(req, q.Prefix), q)
}

// readableKeys is Store.Present with only the keys that the request may read.
func (s *Server) readableKeys(req *request, prefix string) kv.List {
	grant := req.grant()
	if grant == nil {
		return s.Store.Present(prefix)
	}
	prefix, _ = access.Narrow(grant.Read, prefix)
	all := s.Store.Present(prefix)
	all.Items = slices.DeleteFunc(all.Items, func(it kv.Item) bool { return !grant.Allows(access.Read, it.Key) })
	return all
}

// pageOf cuts a page from all keys, within the limits of Store.List.
func pageOf(all kv.List, q kv.ListQuery) kv.List {
	page := kv.List{Applied: all.Applied}
	size := 0
	for _, it := range all.Items {
		if it.Key <= q.After {
			continue
		}
		size += len(it.Key) + len(it.Value)
		if n := len(page.Items); n == cmp.Or(q.Limit, kv.MaxListItems) || (n > 0 && size > kv.MaxListBytes) {
			page.More = true
			break
		}
		page.Items = append(page.Items, it)
	}
	return page
}

// visibleChange returns a change with only the events that the request may see.
func (req *request) visibleChange(c kv.Change) kv.Change {
	grant := req.grant()
	if grant == nil {
		return c
	}
	c.Events = only(c.Events, func(e kv.Event) bool {
		if e.Kind == kv.EventCommand {
			return grant.Propose
		}
		return grant.Allows(access.Read, e.Key)
	})
	return c
}

// visibleStatus returns the part of the status that the request may see. It copies the allowed fields, so a
// new field is hidden.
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

// permittedReport drops what only root's wrappers may report: data, a forced pin, and warnings, which tell an
// administrator what to type.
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
