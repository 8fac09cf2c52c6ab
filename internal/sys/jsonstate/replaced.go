package jsonstate

import (
	"cmp"
	"fmt"
	"reflect"
)

// replacedPart is a map, pointer or slice of the initial state, which Decode replaces. The program may still have it, in
// a variable or as the receiver of a method value. No snapshot would have what the program writes there.
type replacedPart struct {
	path  string
	value any
	text  []byte // its JSON before it was replaced; nil if it has none
}

// replacedParts returns the outermost such parts of a value.
func replacedParts(v reflect.Value, path string) (parts []replacedPart) {
	switch v.Kind() {
	case reflect.Map, reflect.Pointer, reflect.Slice, reflect.Interface:
		text, _ := marshal(v.Interface())
		return []replacedPart{{path, v.Interface(), text}}
	case reflect.Struct:
		for i, f := range shapeOf(v.Type()).fields {
			// An unexported pointer or slice may lead into the state itself, as the sentinel of a list does.
			isHiddenPart := f.role == hidden && (f.Type.Kind() == reflect.Map || f.Type.Kind() == reflect.Struct)
			if f.role == stored || f.role == embedded || isHiddenPart {
				parts = append(parts, replacedParts(readable(v.Field(i)), path+fieldStep(f.StructField))...)
			}
		}
	}
	return parts
}

// check fails if the program has written to the part.
func (p replacedPart) check() error {
	text, _ := marshal(p.value)
	if f := cmp.Or(findLoss(text, p.text, true), findLoss(p.text, text, true)); f != nil {
		return fmt.Errorf("state%s was changed in the initial state, which a copy has replaced at the start; "+
			"reach it through the state, and not through another variable or a method value, or give the state a clone of it", f.below(p.path).path)
	}
	return nil
}
