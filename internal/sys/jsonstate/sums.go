package jsonstate

import (
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"time"
)

// Sums returns a checksum for each field of the structs in a state, over all places where that field occurs. So two
// programs can compare the fields that both have. A key is the name of the field, a space, and the form of its values.
//
// The sums leave out what a snapshot does not keep. They are stored, so they
// are the same on every machine and in every release. A state with a cycle has none.
//
// With byFields, a struct whose data is all exported counts by its fields, although it has JSON methods. A program
// can then add a field to it.
func Sums(state any, byFields bool) map[string]uint64 {
	s := summer{totals: map[class]*uint64{}, structs: map[structPlace][]*uint64{}, byFields: byFields}
	v := reflect.ValueOf(state).Elem()
	s.value(v, s.total(class{"", "state", formOf(v.Type())}), "state", 0)
	if s.endless {
		return nil
	}
	sums := map[string]uint64{}
	for c, total := range s.totals {
		sums[strings.TrimPrefix(c.parent+"."+c.name, ".")+" "+c.form] += *total
	}
	return sums
}

// SumOfSnapshot is the checksum of what a program has encoded itself. In JSON, the order of keys does not count.
func SumOfSnapshot(data []byte) (sum uint64, isJSON bool) {
	if !json.Valid(data) {
		return hashText(data), false
	}
	return (&summer{exact: true}).untyped(treeOf(data)), true
}

// class is a field of a struct. With another form, such as after a change from any to a struct, it is another class.
type class struct{ parent, name, form string }

func formOf(t reflect.Type) string {
	form := ""
	for range 8 { // a type may contain itself
		t = pointee(t)
		switch kind := t.Kind(); {
		case t == reflect.TypeFor[time.Time]():
			return form + "time"
		case shapeOf(t).encodesItself:
			return form + "json"
		case kind == reflect.Slice || kind == reflect.Array:
			form += "list/"
		case kind == reflect.Map:
			form += "map/"
		case kind >= reflect.Int && kind <= reflect.Float64:
			return form + "number"
		default:
			return form + kind.String()
		}
		t = t.Elem()
	}
	return form
}

// summer adds each value to the total of its class, together with a hash of the way to it.
type summer struct {
	totals   map[class]*uint64
	structs  map[structPlace][]*uint64 // the totals of each member; nil for one that does not count
	nesting  int
	endless  bool
	byFields bool
	exact    bool // a json.Number does not come back as a float64
}

type structPlace struct {
	t    reflect.Type
	name string
}

func (s *summer) total(c class) *uint64 {
	if s.totals[c] == nil {
		s.totals[c] = new(uint64)
	}
	return s.totals[c]
}

// value takes a value of the field with this name.
func (s *summer) value(v reflect.Value, total *uint64, name string, way uint64) {
	if kind := v.Kind(); (kind <= reflect.Float64 || kind == reflect.String) && v.Type().PkgPath() == "" { // it has no methods
		*total += mix(way, scalarSum(v))
		return
	}
	s.nesting++
	defer func() { s.nesting-- }()
	if s.endless = s.endless || s.nesting > 2*maxNesting; s.endless {
		return
	}
	switch {
	case v.Kind() == reflect.Pointer:
		if !isNull(v) {
			s.value(v.Elem(), total, name, way)
		}
	case v.Type() == reflect.TypeFor[time.Time]() && v.CanInterface():
		at := v.Interface().(time.Time)
		*total += mix(mix(way, uint64(at.Unix())), uint64(at.Nanosecond()))
	case v.Type().NumMethod() > 0 && v.Kind() == reflect.Interface:
	case shapeOf(v.Type()).encodesItself && v.CanInterface() && !(s.byFields && showsAllData(v.Type())):
		if !v.CanAddr() { // any other value stays where it is, because it may point to itself
			v = copyOf(v)
		}
		text, _ := marshal(v.Addr().Interface()) // nil after an error
		sum, _ := SumOfSnapshot(text)
		*total += mix(way, sum)
	case v.Kind() == reflect.Struct:
		*total += mix(way, 1)
		s.members(v, name, way)
	case v.Kind() == reflect.Slice && v.Type().Elem() == reflect.TypeFor[byte]():
		*total += mix(way, hashText(v.Bytes()))
	case v.Kind() == reflect.Slice || v.Kind() == reflect.Array:
		*total += mix(way, uint64(v.Len()))
		for i := range v.Len() {
			s.value(v.Index(i), total, name, mix(way, uint64(i)))
		}
	case v.Kind() == reflect.Map:
		s.entries(v, total, name, way)
	case v.Kind() == reflect.Interface:
		*total += mix(way, s.untyped(v.Interface()))
	default:
		*total += mix(way, scalarSum(v))
	}
}

// showsAllData reports whether the exported fields of a type are its value.
func showsAllData(t reflect.Type) bool {
	s := shapeOf(t)
	return len(s.members) > 0 && s.equal == nil && !s.hidesData()
}

// entries reuses two variables, which saves most of the time for a large map.
func (s *summer) entries(v reflect.Value, total *uint64, name string, way uint64) {
	if v.Len() == 0 || !v.CanInterface() {
		return
	}
	key := reflect.New(v.Type().Key()).Elem()
	value := reflect.New(v.Type().Elem()).Elem()
	for entry := v.MapRange(); entry.Next(); {
		key.SetIterKey(entry)
		value.SetIterValue(entry)
		place := mix(way, keySum(key))
		*total += place
		s.value(value, total, name, place)
	}
}

func (s *summer) members(v reflect.Value, name string, way uint64) {
	members := shapeOf(v.Type()).members
	for i, total := range s.totalsOf(structPlace{v.Type(), name}) {
		if part, err := v.FieldByIndexErr(members[i].index); total != nil && err == nil { // err: an embedded pointer is nil
			s.value(part, total, members[i].name, mix(way, hashText(members[i].folded)))
		}
	}
}

func (s *summer) totalsOf(place structPlace) []*uint64 {
	if totals, known := s.structs[place]; known {
		return totals
	}
	var totals []*uint64
	for _, m := range shapeOf(place.t).members {
		var total *uint64
		if m.flaw == "" {
			total = s.total(class{place.name, m.name, formOf(m.field.Type)})
		}
		totals = append(totals, total)
	}
	s.structs[place] = totals
	return totals
}

// untyped returns the sum of the value in an interface, as plain JSON would bring it back.
func (s *summer) untyped(value any) (sum uint64) {
	s.nesting++
	defer func() { s.nesting-- }()
	if s.endless = s.endless || s.nesting > 2*maxNesting; s.endless {
		return 0
	}
	switch value := value.(type) {
	case nil:
		return 0
	case string, bool, float64, int:
		return scalarSum(reflect.ValueOf(value))
	case json.Number:
		if s.exact {
			return hashText(value)
		}
	case []any:
		for i, element := range value {
			sum += mix(uint64(i), s.untyped(element))
		}
		return sum
	case map[string]any:
		for key, element := range value {
			sum += mix(hashText(key), s.untyped(element))
		}
		return sum
	}
	var plain any
	if text, err := marshal(value); err != nil || json.Unmarshal(text, &plain) != nil {
		return 0
	}
	return s.untyped(plain)
}

// isNull reports whether JSON stores a pointer as null.
func isNull(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		return v.IsNil() || (v.Elem().Kind() != reflect.Pointer && isNull(v.Elem()))
	case reflect.Interface, reflect.Slice, reflect.Map:
		return v.IsNil()
	}
	return false
}

func keySum(key reflect.Value) uint64 {
	if key.Kind() == reflect.String || key.CanInt() || key.CanUint() || !key.CanInterface() {
		return scalarSum(key)
	}
	text, _ := marshal(key.Interface()) // nil after an error
	return hashText(text)
}

// scalarSum is the same for equal numbers of different types.
func scalarSum(v reflect.Value) uint64 {
	switch {
	case v.Kind() == reflect.String:
		return hashText(v.String())
	case v.Kind() == reflect.Bool && v.Bool():
		return 1
	case v.CanInt():
		return uint64(v.Int())
	case v.CanUint():
		return v.Uint()
	case !v.CanFloat():
		return 0
	}
	f := v.Float()
	if math.IsNaN(f) { // its bits depend on the processor
		return math.Float64bits(math.NaN())
	}
	if f == math.Trunc(f) && math.Abs(f) < 1<<63 {
		return uint64(int64(f))
	}
	return math.Float64bits(f)
}

// hashText is FNV-1a. Package hash/fnv would allocate for each string.
func hashText[T ~string | ~[]byte](text T) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(text) {
		h = (h ^ uint64(text[i])) * 1099511628211
	}
	return h
}

// mix combines two numbers with the finalizer of SplitMix64, so that a sum of results depends on each pair.
func mix(a, b uint64) uint64 {
	h := (a+1)*0x9e3779b97f4a7c15 + b
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
