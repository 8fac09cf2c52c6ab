package jsonstate

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// fillNewFields gives the fields that the JSON of a restored struct lacks their values from the JSON of the first
// state. It looks into structs and pointers to them. The elements of maps and slices have no first value, and a
// type with its own encoding knows best why a field is missing. It reports whether one got another value than zero.
func fillNewFields(restored reflect.Value, text, first []byte, firstEscaped bool) (filled bool) {
	restored = reflect.Indirect(restored)
	if restored.Kind() != reflect.Struct || shapeOf(restored.Type()).custom() {
		return false
	}
	var had, has map[string]json.RawMessage
	if json.Unmarshal(first, &had) != nil || len(had) == 0 || json.Unmarshal(text, &has) != nil || has == nil {
		return false // the first state is unknown, or the struct is stored as null
	}
	for _, m := range shapeOf(restored.Type()).members {
		part, err := restored.FieldByIndexErr(m.index)
		if err != nil || m.flaw != "" || had[m.name] == nil { // err: an embedded pointer is nil
			continue
		}
		if present, ok := findMember(has, m.name); ok {
			filled = fillNewFields(part, present, had[m.name], firstEscaped) || filled
		} else if !m.omitted && part.CanSet() {
			// A struct of this one field keeps the options of its tag. It lies over the field, so that the field is decoded in place.
			holder := reflect.StructOf([]reflect.StructField{{Name: m.field.Name, Type: m.field.Type, Tag: m.field.Tag}})
			into := reflect.NewAt(holder, part.Addr().UnsafePointer()).Interface()
			err := unmarshal(fmt.Appendf(nil, `{"%s":%s}`, m.name, had[m.name]), into)
			if err == nil && firstEscaped {
				err = unescapeAll(into)
			}
			if err != nil { // the program could not have started with such a first value
				part.SetZero()
			}
			filled = filled || !part.IsZero()
		}
	}
	return filled
}

// findMember matches names as package json does.
func findMember(members map[string]json.RawMessage, name string) (json.RawMessage, bool) {
	if member, ok := members[name]; ok {
		return member, true
	}
	for other, member := range members {
		if strings.EqualFold(other, name) {
			return member, true
		}
	}
	return nil, false
}

// mayBeOmitted reports whether the absence of a field stands for its zero value.
func mayBeOmitted(f reflect.StructField) bool {
	return hasOption(f, "omitzero") || (hasOption(f, "embed") && tagName(f) == "") || (hasOption(f, "omitempty") && f.Type.Kind() != reflect.Struct)
}

func hasOption(f reflect.StructField, option string) bool {
	return slices.Contains(strings.Split(f.Tag.Get("json"), ",")[1:], option)
}
