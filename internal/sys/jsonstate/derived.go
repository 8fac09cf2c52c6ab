package jsonstate

import (
	"reflect"
	"slices"
	"strings"
)

// A MarshalJSON may add members that change by themselves, such as an age. A member is known to be derived if its struct
// has no field of that name, and each field has a member of its own. No field can then lose a value with it.

// forgetDerived deletes the derived members from stored. Both trees are the JSON of a value of type t.
func forgetDerived(stored, kept any, t reflect.Type) {
	t = pointee(t)
	elements, _ := stored.([]any)
	keptElements, _ := kept.([]any)
	members, _ := stored.(map[string]any)
	keptMembers, _ := kept.(map[string]any)
	switch t.Kind() {
	case reflect.Slice, reflect.Array:
		for i := range min(len(elements), len(keptElements)) {
			forgetDerived(elements[i], keptElements[i], t.Elem())
		}
	case reflect.Map:
		for key, value := range members {
			forgetDerived(value, keptMembers[key], t.Elem())
		}
	case reflect.Struct:
		types, isWhole := typesOfMembers(t, keptMembers)
		for name := range keptMembers {
			if types[name] != nil {
				forgetDerived(members[name], keptMembers[name], types[name])
			} else if isWhole && shapeOf(t).encodesItself {
				delete(members, name)
			}
		}
	}
}

// typesOfMembers matches the members of an object with the fields of a struct, and reports whether each field has one.
func typesOfMembers(t reflect.Type, members map[string]any) (types map[string]reflect.Type, isWhole bool) {
	fold := func(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }
	names := map[string]string{}
	for name := range members {
		names[fold(name)] = name
	}
	types = map[string]reflect.Type{}
	isWhole = len(names) == len(members)
	match := func(f reflect.StructField, name string) {
		if name, found := names[fold(name)]; found {
			types[name] = f.Type
		} else if !hasOption(f, "omitempty") && !hasOption(f, "omitzero") {
			isWhole = false
		}
	}
	for _, m := range shapeOf(t).members {
		match(m.field, m.name)
	}
	for _, f := range shapeOf(t).fields {
		if f.isLeftToMethods() {
			match(f.StructField, f.Name)
		}
	}
	return types, isWhole
}

// isLeftToMethods reports whether a field may have data that package json skips, but that JSON methods can store.
func (f field) isLeftToMethods() bool {
	if f.Tag.Get("json") == "-" {
		return !slices.Contains(stateless, pointee(f.Type))
	}
	return f.role == hidden
}
