package jsonstate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"reflect"
	"time"
	"unicode/utf8"
)

const markCache = "or mark a cache with `json:\"-\"`"

// maxNesting is the number of levels that package json decodes.
const maxNesting = 10_000

// pointer identifies a variable. A struct and its first field have the same address.
type pointer struct {
	address uintptr
	to      reflect.Type
}

// verdict has the first fault of each kind in a value.
type verdict struct {
	escape *fault // plain JSON would change it, and the escapes mend that
	loss   *fault // it comes back changed
	doubt  *fault // it may come back changed, or in a way that many programs do not notice
}

// add takes the faults of a part. It makes the step to that part only for a fault.
func (v *verdict) add(part verdict, step func() string) {
	keep := func(first **fault, f *fault) {
		if *first == nil && f != nil {
			*first = f.below(step())
		}
	}
	keep(&v.escape, part.escape)
	keep(&v.loss, part.loss)
	keep(&v.doubt, part.doubt)
}

// inspector finds out what JSON would change in a state without a cycle. It decodes nothing, because an
// UnmarshalJSON of the program may have side effects, such as rebuilding an index.
type inspector struct {
	pointers   map[pointer]bool // so far
	nesting    int              // of the present value in JSON
	ownDecoder bool             // a method of the program decodes the present value
}

func inspect(state any) verdict {
	return inspector{pointers: map[pointer]bool{}}.value(reflect.ValueOf(state).Elem())
}

// lose is only a doubt if the program's decoder may mend the value.
func (in inspector) lose(format string, args ...any) verdict {
	if in.ownDecoder {
		return verdict{doubt: faultf(format, args...)}
	}
	return verdict{loss: faultf(format, args...)}
}

func (in inspector) value(v reflect.Value) verdict {
	t := v.Type()
	s := shapeOf(t)
	if s.encodesItself && v.CanInterface() {
		return in.encoded(v)
	}
	in.ownDecoder = in.ownDecoder || s.decodesItself
	if kind := t.Kind(); kind == reflect.Struct || kind == reflect.Slice || kind == reflect.Array || kind == reflect.Map {
		if in.nesting++; in.nesting > maxNesting {
			return verdict{loss: faultf("and so on is nested too deeply to be decoded; use a slice or a map")}
		}
	}
	switch t.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return verdict{escape: faultf("is no UTF-8; declare it as []byte")}
		}
	case reflect.Pointer:
		return in.target(v)
	case reflect.Interface:
		return in.content(v)
	case reflect.Struct:
		if s.storesNothing && !v.IsZero() {
			return in.lose("has the type %s, of which JSON stores nothing; export its fields, %s", t, markCache)
		}
		return in.members(v)
	case reflect.Slice, reflect.Array:
		return in.elements(v)
	case reflect.Map:
		return in.entries(v)
	}
	return verdict{}
}

// encoded inspects a value with its own encoding, which is trusted if JSON uses it both ways and for the whole value.
func (in inspector) encoded(v reflect.Value) verdict {
	t := v.Type()
	switch {
	case t == reflect.TypeFor[time.Time]():
		if zone := v.Interface().(time.Time).Location(); zone != time.Local && zone.String() != "UTC" && zone.String() != "" {
			return in.lose("is in the zone %.40s, and comes back with a fixed offset; store t.UTC(), and call In where the zone matters", zone)
		}
	case t == reflect.TypeFor[json.RawMessage]():
		if stored, _ := marshal(v.Interface()); !bytes.Equal(stored, v.Bytes()) { // nil after an error
			return in.lose("is %.40q, and comes back as %.40q; declare it as a string or []byte", v.Bytes(), stored)
		}
	case !v.CanAddr() && !encodes(t):
		return in.lose("is a %s in a map, where JSON skips the methods of its pointer; store a pointer to it", t)
	case !shapeOf(t).decodesItself && !in.ownDecoder:
		return in.oneWay(v)
	default:
		return in.promoted(v)
	}
	return verdict{}
}

// oneWay inspects a value that encodes itself and has no decoder. A scalar has no parts with one either, so it can
// be tried.
func (in inspector) oneWay(v reflect.Value) verdict {
	f := faultf("has the type %s, which encodes itself but has no method to decode that; add one, %s", v.Type(), markCache)
	if !v.CanInt() && !v.CanUint() && !v.CanFloat() && v.Kind() != reflect.String && v.Kind() != reflect.Bool {
		all := in.promoted(v)
		all.doubt = f
		return all
	}
	text, _ := marshal(copyOf(v).Addr().Interface()) // nil after an error
	if back := reflect.New(v.Type()); json.Unmarshal(text, back.Interface()) != nil || !back.Elem().Equal(v) {
		return verdict{loss: f}
	}
	return verdict{}
}

// promoted finds the fields that are lost because a struct has inherited the encoding of an embedded field.
func (in inspector) promoted(v reflect.Value) (all verdict) {
	fields := shapeOf(v.Type()).fields
	for i, source := range fields {
		if !source.Anonymous || !shapeOf(pointee(source.Type)).encodesItself || !sameJSON(v, i) {
			continue
		}
		for k, f := range fields {
			step := func() string { return fieldStep(f.StructField) }
			if k == i && f.IsExported() {
				all.add(in.value(v.Field(k)), step)
			} else if k != i && f.role != ignored && !v.Field(k).IsZero() {
				all.add(in.lose("is not stored, because the embedded %s encodes the whole struct; give that field a name, %s", source.Type, markCache), step)
			}
		}
	}
	return all
}

// sameJSON reports whether a struct is encoded as its embedded field alone is.
func sameJSON(whole reflect.Value, field int) bool {
	if !whole.CanAddr() {
		whole = copyOf(whole)
	}
	part := whole.Field(field)
	a, _ := marshal(whole.Addr().Interface())                                            // nil after an error
	b, _ := marshal(reflect.NewAt(part.Type(), part.Addr().UnsafePointer()).Interface()) // the type may be unexported
	return bytes.Equal(a, b)
}

func (in inspector) target(v reflect.Value) verdict {
	if v.IsNil() {
		return verdict{}
	}
	switch to := v.Elem(); to.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		if to.IsNil() && !shapeOf(to.Type()).encodesItself {
			return in.lose("points to nil, and comes back as nil; store no pointer to nil, %s", markCache)
		}
	}
	p := pointer{v.Pointer(), v.Type()}
	if in.pointers[p] && p.to.Elem().Size() > 0 {
		return verdict{doubt: faultf("points to the same value as another field, and comes back as a copy; store an ID in one of them")}
	}
	in.pointers[p] = true
	return in.value(v.Elem())
}

func (in inspector) content(v reflect.Value) verdict {
	if v.IsNil() {
		return verdict{}
	}
	const changes = "has the type %s, which JSON does not store; declare it with its type in place of an interface, %s"
	t := v.Elem().Type()
	hasMethods := v.Type().NumMethod() > 0
	if (hasMethods && in.ownDecoder) || (!hasMethods && isNative(v.Elem())) {
		return in.value(v.Elem())
	}
	if hasMethods { // JSON could not even decode it, so it is left out
		return verdict{escape: faultf(changes, t, markCache), loss: faultf(changes, t, markCache)}
	}
	if in.ownDecoder || taggable[t.String()] != t {
		return in.lose(changes, t, markCache)
	}
	tagged := in.value(v.Elem())
	tagged.escape = faultf(changes, t, markCache)
	return tagged
}

func (in inspector) members(v reflect.Value) (all verdict) {
	for _, m := range shapeOf(v.Type()).members {
		part, err := v.FieldByIndexErr(m.index)
		if err != nil || ((m.omitted || m.flaw != "") && part.IsZero()) { // err: an embedded pointer is nil
			continue
		}
		step := func() string { return m.path }
		if m.flaw != "" {
			all.add(in.lose("%s, %s", m.flaw, markCache), step)
		} else {
			all.add(in.value(part), step)
		}
	}
	return all
}

func (in inspector) elements(v reflect.Value) (all verdict) {
	if v.Type().Elem() == reflect.TypeFor[byte]() {
		return all
	}
	for i := range v.Len() {
		all.add(in.value(v.Index(i)), func() string { return indexStep(i) })
	}
	return all
}

func (in inspector) entries(v reflect.Value) (all verdict) {
	if key := v.Type().Key(); v.Len() > 0 && !isKey(key) {
		return in.lose("has keys of the type %s, which JSON may change; use strings or integers, %s", key, markCache)
	}
	for key, value := range v.Seq2() {
		step := func() string { return keyStep(key) }
		all.add(in.key(key), step)
		all.add(in.value(value), step)
	}
	return all
}

func (in inspector) key(key reflect.Value) verdict {
	if key.Type() != reflect.TypeFor[time.Time]() {
		return in.value(key)
	}
	at := key.Interface().(time.Time).Round(0)
	text, err := at.MarshalText()
	var back time.Time
	if cmp.Or(err, back.UnmarshalText(text)) != nil || back != at { // a map compares with ==, too
		return in.lose("comes back under a key with another time zone; use t.UTC() or t.UnixMilli() as the key")
	}
	return verdict{}
}
