package jsonstate

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// This file has what the type of a state shows about its JSON.

// stateless has the types that hold no part of a state.
var stateless = []reflect.Type{
	reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Locker](), reflect.TypeFor[sync.Once](),
	reflect.TypeFor[sync.Cond](), reflect.TypeFor[sync.WaitGroup](), reflect.TypeFor[sync.Pool](),
}

// role is what JSON does with a field.
type role int

const (
	ignored  role = iota // the program does not expect it back
	hidden               // unexported, so not stored
	embedded             // its fields count as those of the outer struct
	stored
)

func roleOf(f reflect.StructField) role {
	t := pointee(f.Type)
	embeds := f.Anonymous && t.Kind() == reflect.Struct
	switch {
	case f.Tag.Get("json") == "-" || f.Name == "_" || slices.Contains(stateless, t):
		return ignored
	case embeds && (tagName(f) == "" || !f.IsExported()):
		return embedded
	case f.IsExported():
		return stored
	case t.Kind() == reflect.Func || t.Kind() == reflect.Chan:
		return ignored
	}
	return hidden
}

// field is a field of a struct, with its role.
type field struct {
	reflect.StructField
	role role
}

// shape is what the walks over a state need to know about a type. It is too slow to find out for each value.
type shape struct {
	fields        []field
	members       []member
	storesNothing bool
	encodesItself bool
	decodesItself bool
}

// shapes has a *shape for each reflect.Type of the program's states.
var shapes sync.Map

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	has := reflect.PointerTo(t).Implements
	s := &shape{
		encodesItself: encodes(reflect.PointerTo(t)),
		decodesItself: has(reflect.TypeFor[json.Unmarshaler]()) || has(reflect.TypeFor[encoding.TextUnmarshaler]()),
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			s.fields = append(s.fields, field{f, roleOf(f)})
		}
		s.members = membersOf(t)
		s.storesNothing = storesNothing(t)
	}
	shapes.Store(t, s)
	return s
}

func encodes(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func (s *shape) custom() bool { return s.encodesItself || s.decodesItself }

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// tagName returns the name in the tag of a field, or "" if there is none that package json accepts.
func tagName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	invalid := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r)
	}
	if strings.ContainsFunc(name, invalid) {
		return ""
	}
	return name
}

func jsonName(f reflect.StructField) string {
	if name := tagName(f); name != "" {
		return name
	}
	return f.Name
}

// storesNothing reports whether a type has content, and JSON stores it as {}.
func storesNothing(t reflect.Type) bool {
	t = pointee(t)
	if t.Kind() != reflect.Struct || encodes(reflect.PointerTo(t)) {
		return false
	}
	hides := false
	for f := range t.Fields() {
		role := roleOf(f)
		// An embedded pointer may be to the struct itself.
		if role == stored || (role == embedded && (f.Type.Kind() == reflect.Pointer || !storesNothing(f.Type))) {
			return false
		}
		hides = hides || role != ignored
	}
	return hides
}

// findHidden returns the path to the first hidden field in a type, or "".
func findHidden(t reflect.Type, seen map[reflect.Type]bool) (path string) {
	if s := shapeOf(t); seen[t] || (s.encodesItself && s.decodesItself) {
		return ""
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer:
		return findHidden(t.Elem(), seen)
	case reflect.Slice, reflect.Array, reflect.Map:
		if path := findHidden(t.Elem(), seen); path != "" {
			return "[...]" + path
		}
	}
	for _, f := range shapeOf(t).fields {
		switch f.role {
		case hidden:
			return fieldStep(f.StructField)
		case embedded, stored:
			if path := findHidden(f.Type, seen); path != "" {
				return fieldStep(f.StructField) + path
			}
		}
	}
	return ""
}
