package app

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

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

// json decodes the body. It refuses what would otherwise be lost in silence: an unknown field, a field that appears
// twice, and half of a surrogate pair. The case of names does not count, because a Go struct without tags has capitals.
func (req *request) json(v any) error {
	if !utf8.Valid(req.body) {
		return badRequest("the body is not UTF-8; give bytes as value_base64")
	}
	text := bytes.TrimPrefix(req.body, []byte("\ufeff"))
	if err := json.Unmarshal(text, v, json.RejectUnknownMembers(true), json.MatchCaseInsensitiveNames(true)); err != nil {
		return badRequest("the body is not the expected JSON: %s", jsonProblem(err))
	}
	return nil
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
	mismatch, ok := errors.AsType[*json.SemanticError](err)
	if !ok || mismatch.GoType == nil {
		return strings.TrimPrefix(err.Error(), "jsontext: ")
	}
	if errors.Is(err, json.ErrUnknownName) {
		return fmt.Sprintf("unknown field %q", mismatch.JSONPointer.LastToken())
	}
	want := "a whole number in its range"
	switch mismatch.GoType.Kind() {
	case reflect.String:
		want = "a string"
	case reflect.Bool:
		want = "true or false"
	case reflect.Struct, reflect.Map:
		want = "an object"
	case reflect.Slice:
		want = "an array"
	}
	found := cmp.Or(jsonKinds[mismatch.JSONKind], mismatch.JSONKind.String())
	return fmt.Sprintf("%s must be %s (found: %s)", cmp.Or(jsonPath(mismatch.JSONPointer), "it"), want, found)
}

// jsonKinds names the kinds of values that package jsontext shows as their first token.
var jsonKinds = map[jsontext.Kind]string{
	jsontext.KindTrue: "bool", jsontext.KindFalse: "bool", jsontext.KindBeginObject: "object", jsontext.KindBeginArray: "array",
}

// jsonPath writes a pointer such as /then/0/key as then[0].key.
func jsonPath(pointer jsontext.Pointer) string {
	var path strings.Builder
	for token := range pointer.Tokens() {
		if _, err := strconv.Atoi(token); err == nil {
			path.WriteString("[" + token + "]")
		} else {
			path.WriteString("." + token)
		}
	}
	return strings.TrimPrefix(path.String(), ".")
}

// durationText is a TTL in JSON: a string, or a number of seconds.
type durationText string

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (d *durationText) UnmarshalJSONFrom(dec *jsontext.Decoder) error {
	if dec.PeekKind() != jsontext.KindNumber {
		return json.UnmarshalDecode(dec, (*string)(d))
	}
	var seconds float64
	err := json.UnmarshalDecode(dec, &seconds)
	*d = durationText(strconv.FormatFloat(seconds, 'f', -1, 64))
	return err
}
