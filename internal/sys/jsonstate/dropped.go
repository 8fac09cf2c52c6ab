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

// findLoss compares the JSON of a snapshot with that of the state which was decoded from it. If that state has grown,
// a stored zero counts too, because the new field may be the renamed one.
//
// A member that a MarshalJSON derives counts as well, because an earlier program may have had a field for it.
func findLoss(text, keptText []byte, grown bool) *fault {
	if bytes.Equal(text, keptText) {
		return nil
	}
	return findDropped(treeOf(text), treeOf(keptText), grown)
}

// treeOf takes valid JSON or nil, and keeps the digits of its numbers.
func treeOf(text []byte) (tree any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&tree) // only nil fails, and its tree is nil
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
	return faultf("is %.40q, and would become %.40q; give the field a type that holds it", fmt.Sprint(stored), fmt.Sprint(kept))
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
