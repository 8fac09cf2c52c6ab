package jsonstate

import (
	"encoding/json"
	"reflect"
	"slices"
)

// This file has the fields that omitempty or omitzero leave out of a snapshot, although their first value is not zero.

// isOmittedMap reports whether a field of the first state has a map that JSON omits while it is empty.
func isOmittedMap(m member, first reflect.Value) bool {
	return first.Kind() == reflect.Map && !first.IsNil() && hasOption(m.field, "omitempty")
}

// isOmittedDefault reports whether a field that JSON may omit has a first value.
func isOmittedDefault(m member, first reflect.Value) bool {
	return (hasOption(m.field, "omitempty") || hasOption(m.field, "omitzero")) && !isEmpty(first)
}

func isEmpty(v reflect.Value) bool {
	return v.IsZero() || ((v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0)
}

// findFields returns the paths of the wanted fields in a struct, and in the structs that it has or points to.
func findFields(v reflect.Value, wanted func(member, reflect.Value) bool, outer map[reflect.Type]bool) (paths [][]member) {
	v = reflect.Indirect(v)
	if v.Kind() != reflect.Struct || outer[v.Type()] || shapeOf(v.Type()).custom() {
		return nil
	}
	outer[v.Type()] = true
	defer delete(outer, v.Type())
	for _, m := range shapeOf(v.Type()).members {
		part, err := v.FieldByIndexErr(m.index)
		if err != nil { // an embedded pointer is nil
			continue
		}
		if wanted(m, part) {
			paths = append(paths, []member{m})
		}
		for _, inner := range findFields(part, wanted, outer) {
			paths = append(paths, slices.Concat([]member{m}, inner))
		}
	}
	return paths
}

// fieldAt returns false if a pointer on the path is nil.
func fieldAt(v reflect.Value, path []member) (reflect.Value, bool) {
	for _, m := range path {
		if v = reflect.Indirect(v); !v.IsValid() {
			return v, false
		}
		var err error
		if v, err = v.FieldByIndexErr(m.index); err != nil {
			return v, false
		}
	}
	return v, true
}

// makeMaps replaces nil by an empty map in the omitted maps, so that Apply can write to them.
func makeMaps(restored reflect.Value, paths [][]member) {
	for _, path := range paths {
		if part, ok := fieldAt(restored, path); ok && part.IsNil() {
			part.Set(reflect.MakeMap(part.Type()))
		}
	}
}

// markOmitted stores null for each omitted default. After an edit that removes the option, the field would otherwise
// look new, and get its first value.
func markOmitted(state reflect.Value, text []byte, paths [][]member) []byte {
	for _, path := range paths {
		if part, ok := fieldAt(state, path); ok && isEmpty(part) {
			text = addNull(text, path)
		}
	}
	return text
}

func addNull(text []byte, path []member) []byte {
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil || members == nil { // an outer struct is omitted or null
		return text
	}
	name := path[0].name
	switch present, ok := members[name]; {
	case ok && len(path) > 1:
		members[name] = addNull(present, path[1:])
	case !ok && len(path) == 1:
		members[name] = []byte("null")
	default:
		return text
	}
	text, _ = json.Marshal(members) // each member is valid JSON
	return text
}
