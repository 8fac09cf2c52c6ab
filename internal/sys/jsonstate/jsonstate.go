// Package jsonstate stores the state of a Go program as JSON, and tells what would not come back.
//
// A state is stored as the bytes of json.Marshal. One with values that JSON lacks is stored as escapedHeader and
// the JSON of a copy in which those values are escaped. What cannot be encoded even so is an error that names
// the field.
//
// A value that is seen to come back changed is a loss. It is stored all the same, because it may be a cache.
// Unexported fields are a doubt, as is all else that many programs do not notice.
//
// The program's decoding methods run only in Decode, and only on values that become the state.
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
	first []byte  // the first state; nil if it is unknown
	maps  [][]int // see omittedMaps
	loss  error
	doubt error
	grown bool
}

// New returns a Codec for a state.
func New[State any](first *State) *Codec[State] {
	t := reflect.TypeFor[State]()
	c := &Codec[State]{maps: omittedMaps(reflect.ValueOf(first).Elem(), map[reflect.Type]bool{})}
	if path := findHidden(t, map[reflect.Type]bool{}); path != "" {
		c.doubt = fmt.Errorf("state%s is unexported, so a restart loses its value; export it, or mark a cache with `json:\"-\"`", path)
	}
	c.first, _ = marshal(first) // EncodeFirst reports the error
	return c
}

// Doubt returns the first reason to fear that a stored state does not come back whole, or nil.
func (c *Codec[State]) Doubt() error { return c.doubt }

// Loss returns a value of the last encoded state that comes back changed, or nil.
func (c *Codec[State]) Loss() error { return c.loss }

// Grown reports whether the last decoded state has a first value that its data lacks.
func (c *Codec[State]) Grown() bool { return c.grown }

// EncodeFirst is Encode for the state before any command. It lets JSON change that state, because programs have
// always begun with the decoded one, and may rely on its float64 in place of an int.
func (c *Codec[State]) EncodeFirst(state *State) ([]byte, error) {
	exact, err := c.Encode(state)
	data, marshalErr := marshal(state)
	if marshalErr != nil || storesNothing(reflect.TypeFor[State]()) {
		c.first = exact
		return exact, err
	}
	v := inspect(state)
	if change := cmp.Or(v.loss, v.escape); change != nil && c.doubt == nil {
		c.doubt = fmt.Errorf("in the first state, %w", change)
	}
	c.first = data
	return data, nil
}

// Encode returns the bytes for Decode. It takes every state that json.Marshal takes, unless the type stores nothing.
func (c *Codec[State]) Encode(state *State) ([]byte, error) {
	c.loss = nil
	if t := reflect.TypeFor[State](); storesNothing(t) {
		return nil, fmt.Errorf("state%s is unexported, and JSON would store nothing at all; export the fields of the state", findHidden(t, map[reflect.Type]bool{}))
	}
	data, err := marshal(state)
	refused := err != nil
	if refused {
		if data, err = marshalEscaped(*state); err != nil {
			return nil, err
		}
	}
	v := inspect(state)
	if v.loss != nil {
		c.loss = v.loss
	}
	if v.doubt != nil && c.doubt == nil {
		c.doubt = v.doubt
	}
	if refused || v.escape == nil {
		return data, nil
	}
	escaped, err := marshalEscaped(*state)
	if err != nil {
		c.loss = fmt.Errorf("%w; it cannot be escaped, because %w", v.escape, err)
		return data, nil
	}
	return escaped, nil
}

func marshalEscaped[State any](state State) ([]byte, error) {
	if err := (rewriter{visit: escape}).rewrite(reflect.ValueOf(&state).Elem()); err != nil {
		return nil, err
	}
	data, err := marshal(&state)
	if err != nil {
		return nil, fmt.Errorf("state cannot be encoded: %w", err)
	}
	return append([]byte(escapedHeader), data...), nil
}

// Decode replaces a state, unless it fails. A field that data lacks gets its first value.
func (c *Codec[State]) Decode(data []byte, state *State) error {
	var restored State // Unmarshal would keep old keys of a map
	text, escaped := bytes.CutPrefix(data, []byte(escapedHeader))
	if err := decode(text, escaped, &restored); err != nil {
		return err
	}
	v := reflect.ValueOf(&restored).Elem()
	first, firstEscaped := bytes.CutPrefix(c.first, []byte(escapedHeader))
	c.grown = fillNewFields(v, text, first, firstEscaped)
	makeMaps(v, c.maps)
	*state = restored
	return nil
}

// marshal is json.Marshal, also for a method of the program that panics.
func marshal(v any) (data []byte, err error) {
	defer catch(&err)
	return json.Marshal(v)
}

func decode(text []byte, escaped bool, into any) (err error) {
	defer catch(&err)
	if err := json.Unmarshal(text, into); err != nil {
		return err
	}
	if !escaped {
		return nil
	}
	return rewriter{visit: unescape, inPlace: true}.rewrite(reflect.ValueOf(into).Elem())
}

func catch(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("panic: %v", r)
	}
}
