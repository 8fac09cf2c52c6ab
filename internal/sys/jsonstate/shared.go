package jsonstate

import (
	"cmp"
	"reflect"
	"slices"
)

// region is the memory that a pointer, slice or map of a state refers to.
type region struct {
	start uintptr
	size  uintptr
	copy  uintptr      // the start of its counterpart in the restored state; 0 for an omitted map
	via   reflect.Type // a struct and its only field have the same start and size
}

// findShared returns a region that overlaps another one, unless their copies overlap in the same way. A write to such
// memory would change two fields before a restart, and one after it.
func findShared(regions []region) *region {
	slices.SortFunc(regions, func(a, b region) int {
		if a.start != b.start {
			return cmp.Compare(a.start, b.start)
		}
		return cmp.Compare(b.size, a.size)
	})
	var outer region // reaches furthest so far
	for i, r := range regions {
		overlaps := r.start < outer.start+outer.size
		if overlaps && (r.copy == 0 || r.copy-outer.copy != r.start-outer.start) {
			return &regions[i]
		}
		if r.start+r.size > outer.start+outer.size {
			outer = r
		}
	}
	return nil
}

func sharedFault() *fault {
	return faultf("shares its memory with another part of the state, and comes back as a separate copy; "+
		"store an ID or a copy there, as from slices.Clone or maps.Clone, end a slice at its length with slices.Clip, %s", markCache)
}
