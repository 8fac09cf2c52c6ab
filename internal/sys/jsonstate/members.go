package jsonstate

import (
	"reflect"
	"slices"
	"strings"
)

// member is an exported field of a struct, or of one that it embeds.
type member struct {
	field   reflect.StructField
	index   []int  // for FieldByIndex
	path    string // for a fault
	name    string // in JSON
	folded  string // name in lower case, because package json ignores that
	omitted bool   // see mayBeOmitted
	flaw    string // why it does not come back, with the way out; "" if it does
}

// membersOf lists the members of a struct. Of those with one name, package json stores the least nested one, or
// else the only one with a tag, or else none.
func membersOf(t reflect.Type) []member {
	all := flatten(t, member{}, []reflect.Type{t})
	for i, m := range all {
		rival := func(other member) bool {
			if other.name != m.name || other.path == m.path {
				return false
			}
			if len(other.index) != len(m.index) {
				return len(other.index) < len(m.index)
			}
			return tagName(m.field) == "" || tagName(other.field) != ""
		}
		if slices.ContainsFunc(all, rival) {
			all[i].flaw = "is not stored, because another field has its name in JSON; rename one of them"
		}
	}
	return all
}

func flatten(t reflect.Type, parent member, outer []reflect.Type) (all []member) {
	for f := range t.Fields() {
		m := member{
			field: f, index: slices.Concat(parent.index, f.Index), path: parent.path + fieldStep(f),
			name: jsonName(f), folded: strings.ToLower(jsonName(f)), omitted: mayBeOmitted(f),
		}
		inner := pointee(f.Type)
		switch role := roleOf(f); {
		case role == ignored || role == dashed || role == hidden:
		case role == stored || tagName(f) != "":
			all = append(all, m)
		case slices.Contains(outer, inner):
			m.flaw = "is not stored, because the struct embeds itself; give the field a name"
			all = append(all, m)
		case f.Type.Kind() == reflect.Pointer && !f.IsExported():
			m.flaw = "cannot be decoded, because it embeds a pointer to an unexported type; export that type"
			all = append(all, m)
		default:
			all = append(all, flatten(inner, m, append(outer, inner))...)
		}
	}
	return all
}
