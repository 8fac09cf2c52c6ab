// Package reason carries the code of a reason from the place that knows it to the report, so that no code has to read a text.
package reason

import (
	"errors"
)

// Reason is one of the causes of package api, and what it is about.
type Reason struct{ Cause, Subject string }

type codedError struct {
	error
	reason Reason
}

func (e codedError) Unwrap() error { return e.error }

// With returns an error that has the text of err, and a reason.
func With(cause, subject string, err error) error { return codedError{err, Reason{cause, subject}} }

// New returns an error with a cause.
func New(cause, text string) error { return With(cause, "", errors.New(text)) }

// Of returns the outermost reason in an error, if it has one.
func Of(err error) Reason {
	if coded, ok := errors.AsType[codedError](err); ok {
		return coded.reason
	}
	return Reason{}
}
