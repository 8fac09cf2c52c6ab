package jsonstate

import (
	"encoding/base64"
	"encoding/json"
	"math"
	"reflect"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"
)

// These values are escaped, and the escapes are a stored format:
//
//   - NaN, +Inf and -Inf are the three numbers in standIns.
//   - A string that is no UTF-8, or begins with mark, is mark and its base64.
//   - A value in an interface that JSON would give another type is the string of mark, the name of its type in
//     taggable, ":" and its JSON.

const mark = "\x00"

// standIns fit a float32. A state that has one of them cannot be escaped.
var standIns = []struct{ real, stored float64 }{
	{math.NaN(), 0x1.edce04p+127}, {math.Inf(1), 0x1.edce02p+127}, {math.Inf(-1), -0x1.edce02p+127},
}

// anyEscape matches the JSON of a stand-in of either precision, or of a string that begins with mark.
var anyEscape = regexp.MustCompile(`3\.281895\d*e\+38|[^\\]"\\u0000|^"\\u0000`)

// taggable has the types that may be in an interface, by their names. Stored data can name no other.
var taggable = func() map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for _, example := range []any{
		false, "", 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0),
		float32(0), float64(0), time.Time{}, time.Duration(0), json.Number(""),
	} {
		t := reflect.TypeOf(example)
		for _, t := range []reflect.Type{t, reflect.SliceOf(t), reflect.MapOf(reflect.TypeFor[string](), t)} {
			all[t.String()] = t
		}
	}
	for _, t := range []reflect.Type{reflect.TypeFor[[]any](), reflect.TypeFor[map[string]any]()} { // if they are nil
		all[t.String()] = t
	}
	return all
}()

// isNative reports whether a value comes back with its type from an interface.
func isNative(v reflect.Value) bool {
	switch v.Interface().(type) {
	case bool, string, float64:
		return true
	case []any, map[string]any:
		return !v.IsNil()
	}
	return false
}

// escape is a visit of a rewriter. It also finds the values that json.Marshal refuses, whose errors name no field.
func escape(r rewriter, v reflect.Value) *fault {
	t := v.Type()
	switch {
	case shapeOf(t).encodesItself || t == reflect.TypeFor[json.Number]() || unsupported(t):
		if _, err := marshal(v.Addr().Interface()); err != nil {
			return faultf("cannot be encoded: %.200v; store another value there, %s", err, markCache)
		}
	case v.CanFloat():
		number := v.Float()
		for _, s := range standIns {
			if number == s.stored {
				return faultf("is %v, which stands for %v in a snapshot with escapes; store another number", number, s.real)
			}
			if number == s.real || (math.IsNaN(number) && math.IsNaN(s.real)) {
				v.SetFloat(s.stored)
			}
		}
	case t.Kind() == reflect.String:
		if text := v.String(); !utf8.ValidString(text) || strings.HasPrefix(text, mark) {
			v.SetString(mark + base64.StdEncoding.EncodeToString([]byte(text)))
		}
	case t.Kind() == reflect.Interface && !v.IsNil() && !r.ownDecoder && !isNative(v.Elem()):
		return tag(r, v)
	default:
		return r.parts(v)
	}
	return nil
}

// unsupported reports whether JSON may refuse a type whatever its value.
func unsupported(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return true
	case reflect.Map:
		return !isKey(t.Key())
	}
	return false
}

// isKey reports whether the keys of a map come back from JSON. Package json also takes some others, and changes them.
func isKey(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return t.Kind() == reflect.String || zero.CanInt() || zero.CanUint() || encodes(t)
}

// tag replaces the content of an interface by a string.
func tag(r rewriter, v reflect.Value) *fault {
	t := v.Elem().Type()
	if v.Type().NumMethod() > 0 || taggable[t.String()] != t {
		return faultf("has the type %s, which JSON does not store; declare the field with its type in place of an interface, %s", t, markCache)
	}
	if f := r.parts(v); f != nil {
		return f
	}
	text, err := marshal(v.Interface())
	if err != nil {
		return faultf("cannot be encoded: %.200v; store another value there", err)
	}
	v.Set(reflect.ValueOf(mark + t.String() + ":" + string(text)))
	return nil
}

// unescape undoes escape.
func unescape(r rewriter, v reflect.Value) *fault {
	switch {
	case shapeOf(v.Type()).encodesItself:
		// Such a value is never escaped, so the type has got its methods after the snapshot.
		if text, _ := marshal(v.Addr().Interface()); anyEscape.Match(text) {
			return faultf("has an escape, as for NaN, which the JSON methods of %s would take for data; "+
				"start the program without those methods, and remove that value first", v.Type())
		}
	case v.CanFloat():
		for _, s := range standIns {
			if v.Float() == s.stored {
				v.SetFloat(s.real)
			}
		}
	case v.Kind() == reflect.String && strings.HasPrefix(v.String(), mark):
		text, err := base64.StdEncoding.DecodeString(v.String()[len(mark):])
		if err != nil {
			return faultf("is damaged: %v", err)
		}
		v.SetString(string(text))
	case v.Kind() == reflect.Interface:
		if f := untag(v); f != nil {
			return f
		}
		return r.parts(v)
	default:
		return r.parts(v)
	}
	return nil
}

// untag undoes tag, and leaves any other interface as it is.
func untag(v reflect.Value) *fault {
	text, _ := v.Interface().(string)
	text, marked := strings.CutPrefix(text, mark)
	name, content, tagged := strings.Cut(text, ":") // base64 has no colon
	if !marked || !tagged {
		return nil
	}
	t, known := taggable[name]
	if !known {
		return faultf("has the unknown type %.40q; run a newer program", name)
	}
	value := reflect.New(t)
	if err := json.Unmarshal([]byte(content), value.Interface()); err != nil {
		return faultf("is damaged: %v", err)
	}
	v.Set(value.Elem())
	return nil
}
