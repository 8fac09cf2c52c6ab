package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/vip"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// usageError is an error in the command line.
type usageError struct{ text string }

func (e usageError) Error() string { return e.text }

// configError is an error in the configuration.
type configError struct{ err error }

func (e configError) Error() string { return e.err.Error() }
func (e configError) Unwrap() error { return e.err }

// exitStatus ends a command with an exit code, and without a further message.
type exitStatus int

// errSilentNo ends a command whose answer is no.
const errSilentNo = exitStatus(exitNo)

func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// exitCode returns the exit code for the error of a command.
func exitCode(err error) int {
	var status exitStatus
	var usage usageError
	var config configError
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &usage), errors.As(err, &config):
		return exitUsage
	case client.Code(err) == api.CodeBadRequest, errors.Is(err, vip.ErrInvalid), errors.Is(err, service.ErrAmbiguous):
		return exitUsage
	case client.IsUnreachable(err):
		return exitUnreachable
	}
	return exitNo
}

// fail prints the error of a command and returns the exit code. err may be nil. c is nil if the command
// is unknown.
func fail(stderr io.Writer, c *command, err error) int {
	code := exitCode(err)
	var status exitStatus
	if code == exitDone || errors.As(err, &status) {
		return code
	}
	prefix, help := "edgeraft", "edgeraft help"
	if c != nil {
		prefix += " " + c.name
		help = prefix + " --help"
	}
	text := failover.Reveal(err) // it comes from what this user may read
	switch {
	case errors.Is(err, context.Canceled):
		text = "interrupted: " + text
	case errors.Is(err, context.DeadlineExceeded):
		text = "no answer in time (--timeout allows more): " + text + "\nif this lasts, the cluster may lack a quorum; see: edgeraft why"
	}
	complain(stderr, prefix, text)
	var usage usageError
	if errors.As(err, &usage) {
		fmt.Fprintf(stderr, "See: %s\n", help)
	}
	return code
}

// complain prints a message. It escapes control characters.
func complain(stderr io.Writer, prefix, text string) {
	if agent.ToJournal(stderr, os.Getenv("JOURNAL_STREAM")) {
		prefix = agent.ErrorLine + prefix
	}
	for line := range strings.SplitSeq(text, "\n") {
		fmt.Fprintf(stderr, "%s: %s\n", prefix, format.Printable(line))
	}
}

// checkedWriter stores the first write error. run reports it, so commands need not check each write.
type checkedWriter struct {
	w   io.Writer
	err error
}

// Write implements io.Writer. After an error it writes nothing.
func (c *checkedWriter) Write(b []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.w.Write(b)
	c.err = err
	return n, err
}
