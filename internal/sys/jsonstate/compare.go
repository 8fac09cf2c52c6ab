package jsonstate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
)

const markCache = "or mark a cache with `json:\"-\"`"

// pointer identifies a variable. A struct and its first field have the same address.
type pointer struct {
	address uintptr
	to      reflect.Type
}

// comparison compares a state with the one that its JSON brings back. The latter is a tree, so the walk ends.
// A slice or map without elements equals nil.
type comparison struct {
	pointers map[pointer]bool // of the state, so far
	doubt    *fault           // the first
}

// values returns the first loss.
func (c *comparison) values(was, is reflect.Value) *fault {
	t := was.Type()
	if s := shapeOf(t); s.encodesItself && s.decodesItself {
		c.encodings(was, is)
		return nil
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface:
		return c.targets(was, is)
	case reflect.Struct:
		if storesNothing(t) && !was.IsZero() {
			return faultf("has the type %s, of which JSON stores nothing; export its fields, %s", t, markCache)
		}
		return c.fields(was, is)
	case reflect.Slice, reflect.Array:
		return c.elements(was, is)
	case reflect.Map:
		return c.entries(was, is)
	case reflect.Func, reflect.Chan: // JSON has left it out
		if was.IsNil() {
			return nil
		}
	case reflect.Float32, reflect.Float64:
		if was.Float() == is.Float() || (math.IsNaN(was.Float()) && math.IsNaN(is.Float())) {
			return nil
		}
	default:
		if was.Equal(is) || (t == reflect.TypeFor[json.Number]() && was.IsZero()) { // "" is stored as 0
			return nil
		}
	}
	return changed(was, is)
}

func changed(was, is reflect.Value) *fault {
	return faultf("is %.40q, and would come back as %.40q; give it a type and a name that JSON keeps, %s", fmt.Sprint(was), fmt.Sprint(is), markCache)
}

// below compares the values at one step of a path. It makes the step only for a fault.
func (c *comparison) below(step func() string, compare func(was, is reflect.Value) *fault, was, is reflect.Value) *fault {
	doubted := c.doubt != nil
	if f := compare(was, is); f != nil {
		return f.below(step())
	}
	if !doubted && c.doubt != nil {
		c.doubt.below(step())
	}
	return nil
}

func (c *comparison) suspect(format string, args ...any) {
	if c.doubt == nil {
		c.doubt = faultf(format, args...)
	}
}

// encodings compares values of a type with its own encoding, which alone knows what matters in it. Different
// bytes prove no loss: those of a set may be in any order.
func (c *comparison) encodings(was, is reflect.Value) {
	if c.doubt != nil {
		return
	}
	before, _ := marshal(copyOf(was).Addr().Interface()) // nil after an error
	after, _ := marshal(copyOf(is).Addr().Interface())
	if !bytes.Equal(before, after) && !reflect.DeepEqual(was.Interface(), is.Interface()) {
		c.suspect("is %.40s, and comes back as %.40s; correct the JSON methods of %s", before, after, was.Type())
	}
}

func (c *comparison) targets(was, is reflect.Value) *fault {
	switch {
	case was.IsNil() && is.IsNil():
		return nil
	case was.IsNil() || is.IsNil():
		return faultf("would come back as another value, because JSON has only one null; store no pointer to nil, %s", markCache)
	case was.Elem().Type() != is.Elem().Type():
		return faultf("has the type %s, and would come back as %s; declare it with its type in place of an interface", was.Elem().Type(), is.Elem().Type())
	}
	if was.Kind() == reflect.Pointer && was.Type().Elem().Size() > 0 {
		p := pointer{was.Pointer(), was.Type()}
		if c.pointers[p] {
			c.suspect("points to the same value as another field, and comes back as a copy; store an ID in one of them")
		}
		c.pointers[p] = true
	}
	return c.values(was.Elem(), is.Elem())
}

func (c *comparison) fields(was, is reflect.Value) *fault {
	if was.Kind() == reflect.Pointer { // embedded; it comes back as nil if none of its fields is stored
		if !was.IsNil() && !is.IsNil() {
			return c.fields(was.Elem(), is.Elem())
		}
		if !was.IsNil() {
			c.suspect("is embedded, and comes back as nil; give the field a name")
		}
		return nil
	}
	for i, field := range shapeOf(was.Type()).fields {
		compare := c.values
		switch field.role {
		case ignored, hidden:
			continue
		case embedded:
			if !field.IsExported() || !shapeOf(pointee(field.Type)).custom() {
				compare = c.fields
			}
		}
		if f := c.below(func() string { return fieldStep(field.StructField) }, compare, was.Field(i), is.Field(i)); f != nil {
			return f
		}
	}
	return nil
}

func (c *comparison) elements(was, is reflect.Value) *fault {
	if was.Len() != is.Len() {
		return lengthChanged(was, is)
	}
	if was.Type() == reflect.TypeFor[[]byte]() && bytes.Equal(was.Bytes(), is.Bytes()) {
		return nil
	}
	for i := range was.Len() {
		if f := c.below(func() string { return indexStep(i) }, c.values, was.Index(i), is.Index(i)); f != nil {
			return f
		}
	}
	return nil
}

func (c *comparison) entries(was, is reflect.Value) *fault {
	if was.Len() != is.Len() {
		return lengthChanged(was, is)
	}
	for key, value := range was.Seq2() {
		restored := is.MapIndex(key)
		if restored.IsValid() {
			if f := c.below(func() string { return keyStep(key) }, c.values, value, restored); f != nil {
				return f
			}
			continue
		}
		if !shapeOf(key.Type()).custom() {
			return faultf("would come back under another key; use strings or integers as keys").below(keyStep(key))
		}
		c.suspect("has keys of the type %s, which come back unequal under ==; use strings or integers as keys", key.Type())
	}
	return nil
}

func lengthChanged(was, is reflect.Value) *fault {
	return faultf("has %d elements, and would come back with %d; give it a type and a name that JSON keeps, %s", was.Len(), is.Len(), markCache)
}

// copyOf returns a shallow copy that can be set, and has an address.
func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}
