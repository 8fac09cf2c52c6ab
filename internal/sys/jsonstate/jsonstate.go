// Package jsonstate stores the state of a Go program as JSON, and makes sure that it comes back.
//
// A state that JSON keeps is stored as the bytes of json.Marshal. One with values that JSON lacks is stored as
// escapedHeader and the JSON of a copy in which those values are escaped. Any other state is an error that
// names the field.
//
// Unexported fields are not stored, and do not count: no check can tell a cache from a part of the state. They
// are a doubt, as is all else that comes back changed in a way that many programs do not notice.
package jsonstate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
)

// escapedHeader is no JSON, so a program that does not know the escapes refuses such a snapshot.
const escapedHeader = "edgeraft-json-1\n"

// Codec encodes and decodes the states of one type. Its methods must not be called at the same time.
type Codec[State any] struct {
	first []byte // the first state; nil if it is unknown
	plain bool   // see isPlain
	doubt error
}

// New returns a Codec for a state.
func New[State any](first *State) *Codec[State] {
	t := reflect.TypeFor[State]()
	c := &Codec[State]{plain: isPlain(t, map[reflect.Type]bool{})}
	if path := findHidden(t, map[reflect.Type]bool{}); path != "" {
		c.doubt = fmt.Errorf("state%s is unexported, so a restart loses its value; export it, or mark a cache with `json:\"-\"`", path)
	}
	c.first, _ = marshal(first) // EncodeFirst reports the error
	return c
}

// Doubt returns the first reason to fear that a stored state does not come back whole, or nil.
func (c *Codec[State]) Doubt() error { return c.doubt }

// EncodeFirst is Encode for the state before any command. It lets JSON change that state, because programs have
// always begun with the decoded one, and may rely on its float64 in place of an int.
func (c *Codec[State]) EncodeFirst(state *State) ([]byte, error) {
	exact, err := c.Encode(state)
	data, marshalErr := marshal(state)
	if marshalErr != nil || storesNothing(reflect.TypeFor[State]()) {
		c.first = exact
		return exact, err
	}
	if change := c.check(state, data); change != nil && c.doubt == nil {
		c.doubt = fmt.Errorf("in the first state, %w", change)
	}
	c.first = data
	return data, nil
}

// Encode returns bytes from which Decode makes an equal state.
func (c *Codec[State]) Encode(state *State) ([]byte, error) {
	if t := reflect.TypeFor[State](); storesNothing(t) {
		return nil, fmt.Errorf("state%s is unexported, and JSON would store nothing at all; export the fields of the state", findHidden(t, map[reflect.Type]bool{}))
	}
	data, err := marshal(state)
	if err == nil && ((c.plain && !hasReplacement(data)) || c.check(state, data) == nil) {
		return data, nil
	}
	escaped := *state
	if err := rewrite(reflect.ValueOf(&escaped).Elem(), escape); err != nil {
		return nil, err
	}
	if data, err = marshal(&escaped); err != nil {
		return nil, err
	}
	data = append([]byte(escapedHeader), data...)
	if err := c.check(state, data); err != nil {
		return nil, err
	}
	return data, nil
}

// hasReplacement reports whether json.Marshal may have replaced bytes that are no UTF-8.
func hasReplacement(data []byte) bool {
	return bytes.Contains(data, []byte(`\ufffd`)) || bytes.Contains(data, []byte("\ufffd"))
}

// check returns how the state that data brings back differs from state.
func (c *Codec[State]) check(state *State, data []byte) error {
	var restored State
	if err := decode(data, &restored); err != nil {
		return fmt.Errorf("the state cannot be read from its own JSON: %w; give that field a type that JSON keeps", err)
	}
	compared := comparison{pointers: map[pointer]bool{}}
	if f := compared.values(reflect.ValueOf(state).Elem(), reflect.ValueOf(&restored).Elem()); f != nil {
		return f
	}
	if compared.doubt != nil {
		c.doubt = cmp.Or(c.doubt, error(compared.doubt))
	}
	return nil
}

// Decode replaces a state, unless it fails. A field that data lacks gets its first value.
func (c *Codec[State]) Decode(data []byte, state *State) error {
	var restored, first State // Unmarshal would keep old keys of a map
	if err := decode(data, &restored); err != nil {
		return err
	}
	if decode(c.first, &first) == nil { // otherwise the program could not start
		fillNewFields(reflect.ValueOf(&restored).Elem(), reflect.ValueOf(&first).Elem(), bytes.TrimPrefix(data, []byte(escapedHeader)))
	}
	*state = restored
	return nil
}

// marshal is json.Marshal, also for a method of the program that panics.
func marshal(v any) (data []byte, err error) {
	defer catch(&err)
	return json.Marshal(v)
}

func decode(data []byte, into any) (err error) {
	defer catch(&err)
	text, escaped := bytes.CutPrefix(data, []byte(escapedHeader))
	if err := json.Unmarshal(text, into); err != nil {
		return err
	}
	if !escaped {
		return nil
	}
	return rewrite(reflect.ValueOf(into).Elem(), unescape)
}

func catch(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("panic: %v", r)
	}
}
