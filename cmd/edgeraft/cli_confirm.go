package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// maxTyped limits the bytes of a typed answer.
const maxTyped = 1 << 10

// errUnconfirmed means that the user did not agree.
var errUnconfirmed = errors.New("nothing was changed, as you wished")

// confirm asks the user to type a text before a change that cannot be undone. withoutAsking is the flag
// for scripts, which the error names if there is no terminal.
func (inv *invocation) confirm(ctx context.Context, text, withoutAsking string) error {
	if !isTerminal(inv.stdin) {
		return usageError{"this command asks first, and standard input is no terminal, so nothing was changed; " + withoutAsking + " skips the question"}
	}
	answer, err := inv.prompt(ctx, fmt.Sprintf("Type %q to go on, anything else to leave all as it is: ", text))
	if err == nil && answer != text {
		return errUnconfirmed
	}
	return err
}

// prompt returns the line that the user types, or "" at the end of the input.
func (inv *invocation) prompt(ctx context.Context, question string) (string, error) {
	fmt.Fprint(inv.stderr, question)
	line, err := await(ctx, func() (string, error) {
		return bufio.NewReader(io.LimitReader(inv.stdin, maxTyped)).ReadString('\n')
	})
	switch {
	case errors.Is(err, io.EOF): // also after the text, without Enter
		fmt.Fprintln(inv.stderr)
		return "", nil
	case err != nil:
		fmt.Fprintln(inv.stderr)
		return "", fmt.Errorf("nothing was changed: %w", err)
	}
	return strings.TrimSpace(line), nil
}

// await returns the result of get, or an error if ctx ends first. get then continues until the end of the
// process, because a read of a terminal or of a stuck disk cannot be interrupted.
func await[T any](ctx context.Context, get func() (T, error)) (result T, err error) {
	var value T
	var failed error
	done := make(chan struct{})
	go func() {
		value, failed = get()
		close(done)
	}()
	select {
	case <-ctx.Done():
		return result, context.Cause(ctx)
	case <-done:
		return value, failed
	}
}
