package app

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
)

// jsonProblem describes an error of the decoder in the terms of JSON, not of Go.
func jsonProblem(err error) string {
	mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return strings.TrimPrefix(err.Error(), "json: ")
	}
	want := "a whole number in its range"
	switch mismatch.Type.Kind() {
	case reflect.String:
		want = "a string"
	case reflect.Bool:
		want = "true or false"
	case reflect.Struct, reflect.Map:
		want = "an object"
	case reflect.Slice:
		want = "an array"
		if mismatch.Type.Elem().Kind() == reflect.Uint8 {
			want = "a string in base64"
		}
	}
	field := mismatch.Field[strings.LastIndex(mismatch.Field, ".")+1:] // the path names embedded structs
	return fmt.Sprintf("%s must be %s (found: %s)", cmp.Or(field, "it"), want, mismatch.Value)
}

// durationText is a duration in JSON: a string, or a number of seconds.
type durationText string

// UnmarshalJSON implements json.Unmarshaler.
func (d *durationText) UnmarshalJSON(data []byte) error {
	if seconds, err := strconv.ParseFloat(string(data), 64); err == nil {
		*d = durationText(strconv.FormatFloat(seconds, 'f', -1, 64))
		return nil
	}
	return json.Unmarshal(data, (*string)(d))
}
