package jsonstate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strings"
)

// ErrDropped means that a snapshot has a value which the program's type does not keep.
var ErrDropped = errors.New("the program would lose a stored value")

// probeText marks the values that findLoss has replaced.
const probeText = "edgeraft-probe"

// findLoss compares the JSON of a snapshot with that of the state which was decoded from it. If that state has grown,
// a stored zero counts too, because the new field may be the renamed one.
func findLoss[State any](text, keptText []byte, grown bool) *fault {
	if bytes.Equal(text, keptText) {
		return nil
	}
	kept := treeOf(keptText)
	f := findDropped(treeOf(text), kept, grown)
	if f == nil {
		return nil
	}
	// A MarshalJSON may add members that no decoder reads, such as an age. Only those can hold anything without effect.
	// A member that is read and then ignored cannot be told from one that an edit has forgotten.
	t := reflect.TypeFor[State]()
	probe, _ := marshal(replaceChanged(treeOf(text), kept, t, func(any) any { return []any{probeText} }))
	var state State
	if unmarshal(probe, &state) != nil {
		return f
	}
	if again, _ := marshal(&state); again == nil || bytes.Contains(again, []byte(probeText)) {
		return f
	}
	return findDropped(replaceChanged(treeOf(text), kept, t, func(kept any) any { return kept }), kept, grown)
}

// replaceChanged replaces, in place, each number, string and boolean of stored for which kept has another one, if it
// is a part of what a JSON method has written. Such a part has no type t.
func replaceChanged(stored, kept any, t reflect.Type, replace func(kept any) any) any {
	switch stored := stored.(type) {
	case map[string]any:
		kept, _ := kept.(map[string]any)
		for name, value := range stored {
			stored[name] = replaceChanged(value, kept[name], typeOfPart(t, name), replace)
		}
	case []any:
		kept, _ := kept.([]any)
		for i := range min(len(stored), len(kept)) {
			stored[i] = replaceChanged(stored[i], kept[i], typeOfPart(t, ""), replace)
		}
	default:
		if t == nil && kept != nil && findDropped(stored, kept, false) != nil {
			return replace(kept)
		}
	}
	return stored
}

// typeOfPart returns the type of a member or an element, and nil inside a type that encodes itself.
func typeOfPart(t reflect.Type, name string) reflect.Type {
	if t == nil || shapeOf(pointee(t)).encodesItself {
		return nil
	}
	t = pointee(t)
	for _, m := range shapeOf(t).members {
		if m.name == name {
			return m.field.Type
		}
	}
	if kind := t.Kind(); kind == reflect.Map || kind == reflect.Slice || kind == reflect.Array {
		return t.Elem()
	}
	return reflect.TypeFor[any]()
}

// treeOf takes valid JSON, and keeps the digits of its numbers.
func treeOf(text []byte) (tree any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&tree) // package json has just read or written the text
	return tree
}

// findDropped looks for what decoding has dropped or changed without an error, such as an unknown member, the digits
// beyond a float's precision, or a text that an edited UnmarshalText does not know. A stored null has no value to lose.
func findDropped(stored, kept any, grown bool) *fault {
	switch stored := stored.(type) {
	case nil:
		return nil
	case map[string]any:
		kept, _ := kept.(map[string]any)
		return findDroppedMember(stored, kept, grown)
	case []any:
		kept, _ := kept.([]any)
		return findDroppedElement(stored, kept, grown)
	}
	if stored == kept || isSameNumber(stored, kept) || (kept == nil && isBlank(stored)) {
		return nil
	}
	return faultf("is %.40q, and would become %.40q; give the field a type that holds it, or, if MarshalJSON derives the member, "+
		"take it out of the type that UnmarshalJSON decodes", fmt.Sprint(stored), fmt.Sprint(kept))
}

// findDroppedMember matches names as package json does. With the option case:strict, a name in another case stays blank.
func findDroppedMember(stored, kept map[string]any, grown bool) *fault {
	folded := map[string]any{}
	for name, value := range kept {
		folded[strings.ToLower(name)] = value
	}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		value, isKept := kept[name]
		if !isKept {
			value, isKept = folded[strings.ToLower(name)]
			isKept = isKept && isBlank(value) == isBlank(stored[name])
		}
		if !isKept && stored[name] != nil && (grown || !isBlank(stored[name])) {
			return faultf("has no field in this program; keep the field, and after a rename give it the tag `json:%.40q`", name).below("." + name)
		}
		if f := findDropped(stored[name], value, grown); f != nil {
			return f.below("." + name)
		}
	}
	return nil
}

func findDroppedElement(stored, kept []any, grown bool) *fault {
	if len(kept) < len(stored) {
		return faultf("has %d elements, and this program keeps %d; give the field a type that holds them", len(stored), len(kept))
	}
	for i := range stored {
		if f := findDropped(stored[i], kept[i], grown); f != nil {
			if slices.Equal(sortedTexts(stored), sortedTexts(kept)) { // a MarshalJSON may list a map in its random order
				return nil
			}
			return f.below(indexStep(i))
		}
	}
	return nil
}

func sortedTexts(elements []any) (texts []string) {
	for _, element := range elements {
		texts = append(texts, fmt.Sprint(element))
	}
	slices.Sort(texts)
	return texts
}

// isSameNumber ignores the notation, as in 1.0 and 1.
func isSameNumber(stored, kept any) bool {
	a, _ := stored.(json.Number)
	b, _ := kept.(json.Number)
	exact, isExact := new(big.Rat).SetString(a.String())
	other, isOther := new(big.Rat).SetString(b.String())
	return isExact && isOther && exact.Cmp(other) == 0
}

// isBlank reports whether omitempty leaves a decoded JSON value out.
func isBlank(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return len(value) == 0
	case []any:
		return len(value) == 0
	}
	return value == nil || value == false || value == "" || value == json.Number("0")
}
