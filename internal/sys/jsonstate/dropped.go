package jsonstate

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
)

// ErrDropped means that a snapshot has a value which the program's type does not keep.
var ErrDropped = errors.New("the program would lose a stored value")

// checkKept compares the JSON of a snapshot with that of the state which was decoded from it. If that state has grown,
// a stored zero counts too, because the new field may be the renamed one.
func checkKept(stored, kept []byte, grown bool) error {
	if bytes.Equal(stored, kept) {
		return nil
	}
	if f := findDropped(treeOf(stored), treeOf(kept), grown); f != nil {
		return fmt.Errorf("%w: %w. To give the value up, add a version with agent.Versions", ErrDropped, f)
	}
	return nil
}

// treeOf takes valid JSON, and keeps the digits of its numbers.
func treeOf(text []byte) (tree any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&tree) // package json has just read or written the text
	return tree
}

// findDropped looks for what package json drops without an error: unknown members, the elements beyond an array's
// length, and the digits beyond a float's precision.
func findDropped(stored, kept any, grown bool) *fault {
	switch stored := stored.(type) {
	case map[string]any:
		kept, _ := kept.(map[string]any)
		return findDroppedMember(stored, kept, grown)
	case []any:
		if kept, isList := kept.([]any); isList {
			return findDroppedElement(stored, kept, grown)
		}
	case json.Number:
		if kept, isNumber := kept.(json.Number); isNumber && isRounded(stored, kept) {
			return faultf("is %.40s, and would become %.40s; give the field a type that holds it", stored, kept)
		}
	}
	return nil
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
		if !isKept && (grown || !isBlank(stored[name])) {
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

// isRounded reports whether kept is another number than stored, and the nearest float to it.
func isRounded(stored, kept json.Number) bool {
	if stored == kept {
		return false
	}
	exact, isExact := new(big.Rat).SetString(stored.String())
	other, isOther := new(big.Rat).SetString(kept.String())
	if !isExact || !isOther || exact.Cmp(other) == 0 {
		return false
	}
	long, _ := exact.Float64()
	short, _ := exact.Float32()
	return slices.ContainsFunc([]any{long, short}, func(nearest any) bool {
		text, _ := marshal(nearest) // nil for an infinity
		return string(text) == kept.String()
	})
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
