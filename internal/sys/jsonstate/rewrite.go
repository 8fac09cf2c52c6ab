package jsonstate

import "reflect"

// maxNesting is the number of levels that package json decodes.
const maxNesting = 10_000

// maxDepth limits the stack. A level of JSON may be an interface with a pointer to a struct.
const maxDepth = 3 * maxNesting

// rewriter changes the stored values of a state. Unless it works in place, it copies what it reaches through
// a pointer, slice, map or interface, so that the original of a shallow copy stays as it is.
type rewriter struct {
	// visit changes v, which can be set. It calls parts for the values in v.
	visit      func(r rewriter, v reflect.Value) *fault
	inPlace    bool // keeps the addresses, which the program's decoder may have noted
	ownDecoder bool // a method of the program decodes the present value
	depth      int
	outer      map[reference]bool // that lead to the present value
}

// reference identifies what a pointer, slice or map refers to.
type reference struct {
	address uintptr
	via     reflect.Type // a struct and its first field have the same address
	length  int
}

// rewrite applies visit to a state that can be set.
func (r rewriter) rewrite(state reflect.Value) error {
	r.outer = map[reference]bool{}
	if f := r.value(state); f != nil {
		return f
	}
	return nil
}

func (r rewriter) value(v reflect.Value) *fault {
	if r.depth++; r.depth > maxDepth {
		return faultf("and so on is nested too deeply; use a slice or a map")
	}
	r.ownDecoder = r.ownDecoder || shapeOf(v.Type()).decodesItself
	return r.visit(r, v)
}

func (r rewriter) parts(v reflect.Value) *fault {
	if v.Kind() == reflect.Struct {
		return r.fields(v)
	}
	if v.IsZero() {
		return nil
	}
	if kind := v.Kind(); kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map {
		ref := reference{address: v.Pointer(), via: v.Type()}
		if kind == reflect.Slice {
			ref.length = v.Len()
		}
		if r.outer[ref] {
			return faultf("is part of a cycle; store an ID there, %s", markCache)
		}
		r.outer[ref] = true
		defer delete(r.outer, ref)
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !r.inPlace {
			v.Set(copyOf(v.Elem()).Addr())
		}
		return r.value(v.Elem())
	case reflect.Interface:
		content := copyOf(v.Elem())
		f := r.value(content)
		v.Set(content)
		return f
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[[]byte]() {
			return nil
		}
		if !r.inPlace {
			v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		}
		return r.elements(v)
	case reflect.Array:
		return r.elements(v)
	case reflect.Map:
		return r.entries(v)
	}
	return nil
}

func (r rewriter) fields(v reflect.Value) *fault {
	for i, field := range shapeOf(v.Type()).fields {
		var f *fault
		switch {
		case field.role == ignored || field.role == dashed || field.role == hidden:
		case field.IsExported():
			f = r.value(v.Field(i))
		case field.Type.Kind() == reflect.Struct: // embedded, so its exported fields can be set
			f = r.fields(v.Field(i))
		}
		if f != nil {
			return f.below(fieldStep(field.StructField))
		}
	}
	return nil
}

func (r rewriter) elements(v reflect.Value) *fault {
	for i := range v.Len() {
		if f := r.value(v.Index(i)); f != nil {
			return f.below(indexStep(i))
		}
	}
	return nil
}

func (r rewriter) entries(v reflect.Value) *fault {
	rewritten := reflect.MakeMapWithSize(v.Type(), v.Len())
	for key, value := range v.Seq2() {
		newKey := copyOf(key)
		if f := r.value(newKey); f != nil {
			return f.below(keyStep(key))
		}
		newValue := copyOf(value)
		if f := r.value(newValue); f != nil {
			return f.below(keyStep(key))
		}
		rewritten.SetMapIndex(newKey, newValue)
	}
	if !r.inPlace {
		v.Set(rewritten)
		return nil
	}
	v.Clear()
	for key, value := range rewritten.Seq2() {
		v.SetMapIndex(key, value)
	}
	return nil
}

// copyOf returns a shallow copy that can be set, and has an address.
func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}
