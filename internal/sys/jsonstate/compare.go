package jsonstate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"time"
	"unicode/utf8"
)

var timeType = reflect.TypeFor[time.Time]()

// comparer walks a state and its restored copy. All values that it visits have an address.
type comparer struct {
	regions []region        // so far
	shared  *region         // is to be named by this walk
	decoder reflect.Type    // the innermost type around the present value that has JSON methods
	visited map[region]bool // below such a type, because only there can the state have a cycle
}

// compare takes pointers to a state and to its restored copy, and returns the first difference. These are none:
//   - nil against empty;
//   - fields that the program does not expect back, such as locks;
//   - a field with `json:"-"`, unless it is exported and a MarshalJSON may store it;
//   - a time's monotonic reading, and the local zone against its offset;
//   - what the method Equal of a type with JSON methods accepts.
func compare(state, restored reflect.Value) *fault {
	c := comparer{visited: map[region]bool{}}
	if f := c.value(state, restored); f != nil {
		return f
	}
	shared := findShared(c.regions)
	if shared == nil {
		return nil
	}
	c = comparer{visited: map[region]bool{}, shared: shared} // a path for each region would double the time
	return cmp.Or(c.value(state, restored), sharedFault())
}

// differs adds the cure for the place of the present value.
func (c *comparer) differs(format string, args ...any) *fault {
	cure := "store another value there"
	if t := c.decoder; t != nil {
		cure = fmt.Sprintf("give %s JSON methods that store and restore all of it, or a method Equal", t)
		if shapeOf(t).encodesItself && !encodes(t) {
			cure += ", use pointers if it is in a map"
		}
	}
	return faultf("%s; %s, %s", fmt.Sprintf(format, args...), cure, markCache)
}

func (c *comparer) changed(a, b reflect.Value) *fault {
	return c.differs("is %.40q, and comes back as %.40q", fmt.Sprint(a), fmt.Sprint(b))
}

func (c *comparer) value(a, b reflect.Value) *fault {
	if a.Kind() != reflect.Struct && a.Type().PkgPath() == "" { // it has no methods
		return c.content(a, b)
	}
	s := shapeOf(a.Type())
	if !s.custom() {
		return c.content(a, b)
	}
	outer := c.decoder
	if a.Type() != timeType { // only the methods around a time can lose a part of it
		c.decoder = a.Type()
	}
	f := c.custom(a, b, s)
	c.decoder = outer
	return f
}

// custom compares values with JSON methods. Some of them have several forms for one value.
func (c *comparer) custom(a, b reflect.Value, s *shape) *fault {
	switch t := a.Type(); {
	case t.Kind() == reflect.Struct && t.ConvertibleTo(timeType):
		return c.times(*(*time.Time)(a.Addr().UnsafePointer()), *(*time.Time)(b.Addr().UnsafePointer()))
	case t == reflect.TypeFor[json.RawMessage]() && !bytes.Equal(a.Bytes(), b.Bytes()):
		return faultf("is %.40q, and comes back as %.40q; pass it through json.Marshal first, and give the field the option omitzero", a.Bytes(), b.Bytes())
	case t == reflect.TypeFor[big.Rat]() && a.Addr().Interface().(*big.Rat).Cmp(b.Addr().Interface().(*big.Rat)) == 0:
		return nil
	case s.equal != nil && s.equal(a, b):
		return nil
	}
	return c.content(a, b)
}

func (c *comparer) times(a, b time.Time) *fault {
	zone := a.Location().String()
	switch {
	case !a.Equal(b):
		return c.changed(reflect.ValueOf(a), reflect.ValueOf(b))
	case a.Location() != time.Local && zone != "UTC" && zone != "" && zone != b.Location().String():
		return faultf("is in the zone %.40s, and comes back with a fixed offset; store t.UTC(), and call In where the zone matters", zone)
	}
	return nil
}

func (c *comparer) content(a, b reflect.Value) *fault {
	switch a.Kind() {
	case reflect.Struct:
		return c.fields(a, b)
	case reflect.Pointer:
		return c.targets(a, b)
	case reflect.Interface:
		return c.interfaces(a, b)
	case reflect.Slice, reflect.Array, reflect.Map:
		return c.collections(a, b)
	case reflect.Func, reflect.Chan: // these hold no data
		return nil
	case reflect.Float32, reflect.Float64:
		if math.IsNaN(a.Float()) && math.IsNaN(b.Float()) {
			return nil
		}
	case reflect.String:
		if a.Type() == reflect.TypeFor[json.Number]() && a.String() == "" && b.String() == "0" { // both are the zero
			return nil
		}
		if !a.Equal(b) && !utf8.ValidString(a.String()) && c.decoder == nil {
			return faultf("is not valid UTF-8; remove such bytes with strings.ToValidUTF8, or use a []byte")
		}
	}
	if !a.Equal(b) {
		return c.changed(a, b)
	}
	return nil
}

func (c *comparer) fields(a, b reflect.Value) *fault {
	fields := shapeOf(a.Type()).fields
	for i := range fields {
		if role := fields[i].role; role == ignored || (role == dashed && !c.isBelowEncoder()) {
			continue
		}
		if f := c.value(readable(a.Field(i)), readable(b.Field(i))); f != nil {
			return f.below(fieldStep(fields[i].StructField))
		}
	}
	return nil
}

// isBelowEncoder reports whether a method of the program encodes the present value.
func (c *comparer) isBelowEncoder() bool { return c.decoder != nil && shapeOf(c.decoder).encodesItself }

// readable lifts the restrictions of package reflect on an unexported field.
func readable(field reflect.Value) reflect.Value {
	if field.CanInterface() {
		return field
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}

func (c *comparer) targets(a, b reflect.Value) *fault {
	switch {
	case a.Pointer() == b.Pointer():
		return nil
	case a.IsNil():
		return c.differs("is nil, and comes back with a value")
	case b.IsNil():
		return c.differs("is a pointer, and comes back as nil")
	}
	if isNew, f := c.enter(a, b, a.Type().Elem().Size()); !isNew {
		return f
	}
	return c.value(a.Elem(), b.Elem())
}

func (c *comparer) interfaces(a, b reflect.Value) *fault {
	mine := reflect.TypeOf(a.Interface())
	back := reflect.TypeOf(b.Interface())
	switch {
	case mine != back:
		return faultf("has the type %v, and comes back as %v; store that, declare the field with its type in place of an interface, %s", mine, back, markCache)
	case mine == nil:
		return nil
	}
	return c.value(copyOf(a.Elem()), copyOf(b.Elem()))
}

func (c *comparer) collections(a, b reflect.Value) *fault {
	if a.Len() != b.Len() {
		return c.differs("has the length %d, and comes back with %d", a.Len(), b.Len())
	}
	if a.Kind() != reflect.Array && !a.IsNil() {
		size := uintptr(1) // stands for the header of a map
		if a.Kind() == reflect.Slice {
			size = uintptr(a.Cap()) * a.Type().Elem().Size() // append writes to the spare capacity
		}
		if isNew, f := c.enter(a, b, size); !isNew {
			return f
		}
	}
	if a.Kind() == reflect.Map {
		return c.entries(a, b)
	}
	if a.Type().Elem() == reflect.TypeFor[byte]() && bytes.Equal(a.Bytes(), b.Bytes()) {
		return nil
	}
	for i := range a.Len() {
		if f := c.value(a.Index(i), b.Index(i)); f != nil {
			return f.below(indexStep(i))
		}
	}
	return nil
}

// entries reuses its variables, which saves most of the time for a large map.
func (c *comparer) entries(a, b reflect.Value) *fault {
	key := reflect.New(a.Type().Key()).Elem()
	mine := reflect.New(a.Type().Elem()).Elem()
	back := reflect.New(a.Type().Elem()).Elem()
	for entry := a.MapRange(); entry.Next(); {
		key.SetIterKey(entry)
		found := b.MapIndex(key)
		if !found.IsValid() {
			return faultf("comes back under another key; use strings, integers or t.UTC() as keys, %s", markCache).below(keyStep(key))
		}
		mine.SetIterValue(entry)
		back.Set(found)
		if f := c.value(mine, back); f != nil {
			return f.below(keyStep(key))
		}
	}
	return nil
}

// enter notes what a pointer, slice or map refers to, and reports whether that has yet to be compared.
func (c *comparer) enter(a, b reflect.Value, size uintptr) (isNew bool, f *fault) {
	r := region{start: a.Pointer(), size: size, copy: b.Pointer(), via: a.Type()}
	if c.shared != nil && *c.shared == r {
		return false, sharedFault()
	}
	if c.decoder != nil {
		if c.visited[r] {
			return false, nil
		}
		c.visited[r] = true
	}
	if size > 0 {
		c.regions = append(c.regions, r)
	}
	return true, nil
}
