package jsonstate

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// UnknownField returns the name of the first field in the bytes of Encode that State lacks, or "".
func UnknownField[State any](data []byte) (name string) {
	text := bytes.TrimPrefix(data, []byte(escapedHeader))
	var state State
	err := decodeStrictly(text, &state)
	if err == nil {
		return ""
	}
	if _, err := fmt.Sscanf(err.Error(), "json: unknown field %q", &name); err != nil { // package json has no type for this error
		return ""
	}
	again, err := marshal(&state)
	key := fmt.Appendf(nil, "%q:", name)
	if err == nil && bytes.Count(again, key) >= bytes.Count(text, key) { // a MarshalJSON computes it
		return ""
	}
	return name
}

// decodeStrictly decodes all that it can, also after an unknown field.
func decodeStrictly(text []byte, into any) (err error) {
	defer catch(&err)
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}
