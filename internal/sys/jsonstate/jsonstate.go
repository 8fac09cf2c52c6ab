// Package jsonstate stores the state of a Go program as JSON, or refuses if it would not come back whole.
//
// A state is stored as the bytes of json.Marshal. One with values that JSON lacks is stored as escapedHeader and
// the JSON of a copy in which those values are escaped.
//
// Four checks each return an error that names the field and the cure:
//
//   - The type must have no field that JSON leaves out (typecheck.go).
//   - A snapshot must decode to a state that equals the original (compare.go).
//   - A stored snapshot must have no value that the type drops or changes (dropped.go).
//   - The program must not write to the initial state once a decoded one has replaced it (replaced.go).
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

const ruleOfMethods = "An UnmarshalJSON must restore all that its MarshalJSON needs to write the same again, and neither may use the clock"

// Codec encodes and decodes the states of one type. Its methods must not be called at the same time.
type Codec[State any] struct {
	flaw       *fault     // of the type
	hasMethods bool       // a part of the type other than a time has JSON methods
	first      []byte     // the first state; nil if it is unknown
	maps       [][]member // see isOmittedMap
	defaults   [][]member // see isOmittedDefault
	grown      bool
	replaced   []replacedPart // of the initial state
}

// New returns a Codec for a state.
func New[State any](first *State) *Codec[State] {
	types := map[reflect.Type]bool{}
	v := reflect.ValueOf(first).Elem()
	c := &Codec[State]{
		flaw:     checkType(v.Type(), types),
		maps:     findFields(v, isOmittedMap, map[reflect.Type]bool{}),
		defaults: findFields(v, isOmittedDefault, map[reflect.Type]bool{}),
	}
	for t := range types {
		c.hasMethods = c.hasMethods || (t != timeType && shapeOf(t).custom())
	}
	c.first, _ = marshal(first) // EncodeFirst reports the error
	return c
}

// Clone returns a Codec that may be used beside this one.
func (c *Codec[State]) Clone() *Codec[State] {
	clone := *c
	clone.replaced = nil
	return &clone
}

// Grown reports whether the last decoded state has a first value that its data lacks.
func (c *Codec[State]) Grown() bool { return c.grown }

// EncodeFirst is Encode for the state before any command. Stored commands may rely on the plain JSON of that state, such
// as a float64 in place of an int, so it is escaped only if it has no plain JSON.
func (c *Codec[State]) EncodeFirst(state *State) ([]byte, error) {
	data, err := c.Encode(state)
	if err != nil {
		return nil, err
	}
	if plain, err := marshal(state); err == nil && !bytes.Equal(plain, data) {
		if err := verify(state, plain); err != nil {
			return nil, fmt.Errorf("in the initial state, %w", err)
		}
	}
	c.first = data
	return data, nil
}

// Encode returns bytes from which Decode makes an equal state.
func (c *Codec[State]) Encode(state *State) ([]byte, error) {
	if c.flaw != nil {
		return nil, c.flaw
	}
	for _, part := range c.replaced {
		if err := part.check(); err != nil {
			return nil, err
		}
	}
	if data, err := marshal(state); err == nil {
		if data, err = c.finish(state, data); err == nil {
			return data, nil
		}
	}
	data, err := marshalEscaped(*state)
	if err != nil {
		return nil, err
	}
	return c.finish(state, data)
}

// finish completes a snapshot, and fails unless the next start will take it for the same state.
func (c *Codec[State]) finish(state *State, data []byte) ([]byte, error) {
	text, escaped := bytes.CutPrefix(data, []byte(escapedHeader))
	data = markOmitted(reflect.ValueOf(state).Elem(), text, c.defaults)
	if escaped {
		data = append([]byte(escapedHeader), data...)
	}
	if err := verify(state, data); err != nil {
		return nil, err
	}
	if !c.hasMethods {
		return data, nil
	}
	restored := new(State)
	_ = unmarshal(text, restored) // verify has decoded it
	if again, err := marshal(restored); err == nil {
		if f := findLoss(text, again, false); f != nil {
			return nil, fmt.Errorf("state%s has other JSON after a restart. %s", f.path, ruleOfMethods)
		}
	}
	return data, nil
}

// verify fails unless data decodes to the state. Package json continues after a value that it cannot decode, so the
// comparison names the field also then.
func verify[State any](state *State, data []byte) error {
	restored := new(State)
	text, escaped := bytes.CutPrefix(data, []byte(escapedHeader))
	err := unmarshal(text, restored)
	if escaped {
		err = cmp.Or(err, unescapeAll(restored))
	}
	f := compare(reflect.ValueOf(state), reflect.ValueOf(restored))
	switch {
	case f != nil && err != nil:
		return fmt.Errorf("%w (%.200v)", f, err)
	case f != nil:
		return f
	case err != nil:
		return fmt.Errorf("state cannot be decoded: %.200v; give that type JSON methods that work both ways, %s", err, markCache)
	}
	return nil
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

// Decode replaces a state, unless it fails. A field that data lacks gets its first value. Without mayDrop, a value in
// data that State does not keep is an ErrDropped.
//
// It decodes in place, because an UnmarshalJSON may note the address of its receiver, as in a back pointer.
func (c *Codec[State]) Decode(data []byte, state *State, mayDrop bool) error {
	replaced := c.replaced
	if replaced == nil {
		replaced = replacedParts(reflect.ValueOf(state).Elem(), "")
	}
	old := *state
	*state = *new(State) // Unmarshal would keep old keys of a map
	if err := c.decode(data, state, mayDrop); err != nil {
		*state = old
		return err
	}
	c.replaced = replaced
	return nil
}

func (c *Codec[State]) decode(data []byte, restored *State, mayDrop bool) error {
	text, escaped := bytes.CutPrefix(data, []byte(escapedHeader))
	if err := unmarshal(text, restored); err != nil {
		return err
	}
	kept := text
	if again, err := marshal(restored); err == nil && !mayDrop { // after an error, Encode refuses to replace data
		kept = again
	}
	if escaped {
		if err := unescapeAll(restored); err != nil {
			return err
		}
	}
	v := reflect.ValueOf(restored).Elem()
	first, firstEscaped := bytes.CutPrefix(c.first, []byte(escapedHeader))
	grown := fillNewFields(v, text, first, firstEscaped)
	if f := findLoss(text, kept, grown); f != nil {
		err := fmt.Errorf("%w: %w. To change or drop the value, add a version with agent.Versions", ErrDropped, f)
		if c.hasMethods {
			err = fmt.Errorf("%w. %s", err, ruleOfMethods)
		}
		return err
	}
	makeMaps(v, c.maps)
	c.grown = grown
	return nil
}

// marshal is json.Marshal, also for a method of the program that panics.
func marshal(v any) (data []byte, err error) {
	defer catch(&err)
	return json.Marshal(v)
}

// unmarshal is json.Unmarshal, also for a method of the program that panics.
func unmarshal(text []byte, into any) (err error) {
	defer catch(&err)
	return json.Unmarshal(text, into)
}

func unescapeAll(state any) (err error) {
	defer catch(&err)
	return rewriter{visit: unescape, inPlace: true}.rewrite(reflect.ValueOf(state).Elem())
}

func catch(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("panic: %v", r)
	}
}
