package jsonstate

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// UnknownField returns the name of a field in the bytes of Encode whose value State does not keep, or "".
func UnknownField[State any](data []byte) string {
	text := bytes.TrimPrefix(data, []byte(escapedHeader))
	var state State
	if decode(text, false, &state) != nil {
		return ""
	}
	again, err := marshal(&state)
	if err != nil || bytes.Equal(text, again) {
		return ""
	}
	var stored, kept any
	if json.Unmarshal(text, &stored) != nil || json.Unmarshal(again, &kept) != nil {
		return ""
	}
	return findDropped(stored, kept)
}

// findDropped compares two decoded JSON values. It matches names as package json does.
func findDropped(stored, kept any) string {
	switch stored := stored.(type) {
	case map[string]any:
		kept, _ := kept.(map[string]any)
		return findDroppedMember(stored, kept)
	case []any:
		kept, _ := kept.([]any)
		for i := range min(len(stored), len(kept)) {
			if name := findDropped(stored[i], kept[i]); name != "" {
				return name
			}
		}
	}
	return ""
}

func findDroppedMember(stored, kept map[string]any) string {
	folded := map[string]any{}
	for name, value := range kept {
		folded[strings.ToLower(name)] = value
	}
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		value, isKept := kept[name]
		if !isKept {
			value, isKept = folded[strings.ToLower(name)]
		}
		if !isKept && !isBlank(stored[name]) {
			return name
		}
		if inner := findDropped(stored[name], value); inner != "" {
			return inner
		}
	}
	return ""
}

// isBlank reports whether omitempty leaves a decoded JSON value out.
func isBlank(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return len(value) == 0
	case []any:
		return len(value) == 0
	}
	return value == nil || value == false || value == "" || value == 0.0
}
