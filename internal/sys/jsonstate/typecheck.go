package jsonstate

import (
	"net/url"
	"reflect"
)

// lackedByOld tells what happens to a program that has run with a field which JSON leaves out.
const lackedByOld = "If the program has run before, its snapshots lack this field, which then restarts from its initial value: " +
	"give it the right one in the Upgrade of a new version"

// checkType finds a field that JSON leaves out whatever its value. A type with its own methods may store such a field,
// and most URLs have no user, so the comparison judges those.
func checkType(t reflect.Type, seen map[reflect.Type]bool) *fault {
	s := shapeOf(t)
	if seen[t] {
		return nil
	}
	seen[t] = true
	if s.custom() || t == reflect.TypeFor[url.Userinfo]() {
		return nil
	}
	switch t.Kind() {
	case reflect.Pointer:
		return checkType(t.Elem(), seen)
	case reflect.Slice, reflect.Array, reflect.Map:
		return checkType(t.Elem(), seen).below("[...]")
	}
	for _, f := range s.fields {
		var found *fault
		switch f.role {
		case hidden:
			found = faultf("is unexported, so a restart would lose its value; export it, use another type than %s, %s. %s", t, markCache, lackedByOld)
		case embedded, stored:
			found = checkType(f.Type, seen)
		}
		if found != nil {
			return found.below(fieldStep(f.StructField))
		}
	}
	for _, m := range s.members {
		if m.flaw != "" {
			return faultf("%s, %s. %s", m.flaw, markCache, lackedByOld).below(m.path)
		}
	}
	return nil
}
