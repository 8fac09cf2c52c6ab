package jsonstate

import (
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// This file has what the type of a state shows about its JSON.

// stateless has the types that hold no part of a state.
var stateless = []reflect.Type{
	reflect.TypeFor[sync.Mutex](), reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[sync.Locker](),
	reflect.TypeFor[sync.Cond](), reflect.TypeFor[sync.WaitGroup](), reflect.TypeFor[sync.Pool](),
}

// encoders and decoders have the methods that package json calls.
var (
	encoders = []reflect.Type{
		reflect.TypeFor[jsonv2.MarshalerTo](), reflect.TypeFor[json.Marshaler](),
		reflect.TypeFor[encoding.TextAppender](), reflect.TypeFor[encoding.TextMarshaler](),
	}
	decoders = []reflect.Type{
		reflect.TypeFor[jsonv2.UnmarshalerFrom](), reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}
)

// role is what JSON does with a field.
type role int

const (
	ignored  role = iota // the program does not expect it back
	dashed               // exported with `json:"-"`, as is a cache, or a field that a MarshalJSON stores in another form
	hidden               // unexported, so not stored
	embedded             // its fields count as those of the outer struct
	stored
)

func roleOf(f reflect.StructField) role {
	t := pointee(f.Type)
	embeds := t.Kind() == reflect.Struct && (f.Anonymous || (f.IsExported() && hasOption(f, "embed")))
	hasDash := f.Tag.Get("json") == "-"
	switch {
	case f.Name == "_" || slices.Contains(stateless, t) || (hasDash && !f.IsExported()):
		return ignored
	case hasDash:
		return dashed
	case embeds && (tagName(f) == "" || !f.IsExported()):
		return embedded
	case f.IsExported():
		return stored
	case t.Kind() == reflect.Func || t.Kind() == reflect.Chan || f.Type.Size() == 0:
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
	encodesItself bool
	decodesItself bool
	equal         func(a, b reflect.Value) bool // calls the method Equal; nil without one
	hidesData     func() bool                   // is lazy, because a type may contain itself
}

// shapes has a *shape for each reflect.Type of the program's states.
var shapes sync.Map

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	s := &shape{
		encodesItself: encodes(reflect.PointerTo(t)),
		decodesItself: slices.ContainsFunc(decoders, reflect.PointerTo(t).Implements),
		equal:         equalMethod(t),
		hidesData:     sync.OnceValue(func() bool { return hidesData(t, map[reflect.Type]bool{}) }),
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			s.fields = append(s.fields, field{f, roleOf(f)})
		}
		s.members = membersOf(t)
	}
	shapes.Store(t, s)
	return s
}

// hidesData reports whether a type has a field that only its JSON methods can store. An inner type with such methods
// answers for its own fields.
func hidesData(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || (len(seen) > 0 && shapeOf(t).encodesItself) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return hidesData(t.Elem(), seen)
	}
	return slices.ContainsFunc(shapeOf(t).fields, func(f field) bool {
		return f.role == hidden || f.role == dashed || (f.role != ignored && hidesData(f.Type, seen))
	})
}

func encodes(t reflect.Type) bool { return slices.ContainsFunc(encoders, t.Implements) }

// equalMethod finds a method Equal that takes the type itself, or a pointer to it. One that is promoted from an embedded
// field takes another type, and would ignore the other fields.
func equalMethod(t reflect.Type) func(a, b reflect.Value) bool {
	method, found := reflect.PointerTo(t).MethodByName("Equal")
	if !found || method.Type.NumIn() != 2 || pointee(method.Type.In(1)) != t ||
		method.Type.NumOut() != 1 || method.Type.Out(0).Kind() != reflect.Bool {
		return nil
	}
	return func(a, b reflect.Value) bool {
		if method.Type.In(1) != t {
			b = b.Addr()
		}
		return method.Func.Call([]reflect.Value{a.Addr(), b})[0].Bool()
	}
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
	if !strings.ContainsAny(name, "\\'\"`") {
		return name
	}
	// Of a name with a quote or a backslash, package json takes the identifier at its start.
	end := strings.IndexFunc(name, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsNumber(r) })
	if strings.IndexFunc(name, unicode.IsNumber) == 0 {
		return ""
	}
	return name[:end]
}

func jsonName(f reflect.StructField) string {
	if name := tagName(f); name != "" {
		return name
	}
	return f.Name
}
