package jsonstate

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// fillNewFields gives the fields that the JSON of a restored struct lacks their values from first. It looks
// into structs and pointers to them. The elements of maps and slices have no first value, and a type with its
// own encoding knows best why a field is missing.
func fillNewFields(restored, first reflect.Value, text []byte) {
	restored = reflect.Indirect(restored)
	first = reflect.Indirect(first)
	if restored.Kind() != reflect.Struct || !first.IsValid() || first.IsZero() || shapeOf(first.Type()).custom() {
		return
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil {
		return // it was decoded into this struct, so it is an object or null
	}
	for i, f := range shapeOf(first.Type()).fields {
		member, present := findMember(members, jsonName(f.StructField))
		switch {
		case f.role == embedded && tagName(f.StructField) == "":
			fillNewFields(restored.Field(i), first.Field(i), text)
		case f.role != stored:
		case present:
			fillNewFields(restored.Field(i), first.Field(i), member)
		case !mayBeOmitted(f.StructField):
			restored.Field(i).Set(first.Field(i))
		}
	}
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
	options := strings.Split(f.Tag.Get("json"), ",")[1:]
	return slices.Contains(options, "omitzero") || (slices.Contains(options, "omitempty") && f.Type.Kind() != reflect.Struct)
}
