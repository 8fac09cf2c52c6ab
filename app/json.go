package app

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/kv"
)

// maxJSONValues limits the values in a body, and is more than the largest transaction has. A limit in bytes is not
// enough, because a value of 2 bytes can take 100 bytes once it is decoded.
const maxJSONValues = 4096

// decode reads the JSON body into v. A long body waits for a turn, like an answer, and may have only maxJSONValues
// values.
func (req *request) decode(ctx context.Context, v any) error {
	if len(req.body) <= maxShortPart {
		return req.json(v)
	}
	turn, err := req.budget.state.turns.take(ctx, req.caller(), 1)
	if err != nil {
		return errNoRoom()
	}
	defer turn.free()
	if countCommas(req.body) >= maxJSONValues {
		return badRequest("the body has more than %d values of JSON; a transaction may have %d elements in each list, and a batch %d",
			maxJSONValues, kv.MaxSteps, kv.MaxBatchCommands)
	}
	return req.json(v)
}

// countCommas counts the commas of a JSON text that are outside of strings.
func countCommas(text []byte) (n int) {
	inString := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case c == ',' && !inString:
			n++
		}
	}
	return n
}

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
	// Only the last element of the path is shown, because the path also names embedded Go structs.
	field := mismatch.Field[strings.LastIndex(mismatch.Field, ".")+1:]
	return fmt.Sprintf("%s must be %s (found: %s)", cmp.Or(field, "it"), want, mismatch.Value)
}

// durationText is a TTL in JSON: a string, or a number of seconds.
type durationText string

// UnmarshalJSON implements json.Unmarshaler. Its errors name the field, because package json adds none to them.
func (d *durationText) UnmarshalJSON(data []byte) error {
	if seconds, err := strconv.ParseFloat(string(data), 64); err == nil {
		*d = durationText(strconv.FormatFloat(seconds, 'f', -1, 64))
		return nil
	}
	err := json.Unmarshal(data, (*string)(d))
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		mismatch.Field = "ttl"
	}
	return err
}
