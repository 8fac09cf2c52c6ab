// Package scope passes a held lock from package held to package client, in a context.
package scope

import (
	"context"
	"errors"
)

// ErrLost is the cause with which package held cancels a context.
var ErrLost = errors.New("the lock is lost")

// Lock fences the changes of keys that are made with a context.
type Lock struct {
	Socket string // through which the lock was acquired
	Name   string
	Token  uint64
}

type key struct{}

// With returns a context in which lock replaces any outer lock. lock may be nil.
func With(ctx context.Context, lock *Lock) context.Context {
	return context.WithValue(ctx, key{}, lock)
}

// Of returns the innermost lock of a context, or nil.
func Of(ctx context.Context) *Lock {
	lock, _ := ctx.Value(key{}).(*Lock)
	return lock
}
