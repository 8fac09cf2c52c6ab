package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"syscall"

	"github.com/edgeraft/edgeraft/app/api"
)

var (
	// ErrUnreachable means that no agent answers on the socket. The request was not sent. The
	// wrapping error names the socket, the reason and the next step.
	ErrUnreachable = errors.New("the agent can't be reached")
	// ErrInterrupted means that a change was sent, but no answer arrived. The agent stopped, or the
	// context ended. The outcome of the change is unknown.
	ErrInterrupted = errors.New("no answer came, so it is not known whether the change took effect")
)

// Error is an error answer of the agent.
type Error struct {
	Status int // the HTTP status
	api.ErrorDetail
}

// Error returns the agent's message, which includes the next step.
func (e *Error) Error() string {
	if e.Code == "" {
		return e.Message
	}
	return fmt.Sprintf("%s (%s)", e.Message, e.Code)
}

// Code returns the code of an error answer of the agent, such as api.CodeNotFound, and "" for other errors.
func Code(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// answerError returns an Error for an answer. The body may come from a program that is not an
// agent.
func answerError(resp *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	if err != nil {
		return fmt.Errorf("reading the agent's answer %s: %w", resp.Status, ofConnection(err))
	}
	var detail api.Error
	if err := json.Unmarshal(body, &detail); err != nil || detail.Error.Code == "" {
		return &Error{Status: resp.StatusCode, ErrorDetail: api.ErrorDetail{
			Message: "the agent answered " + resp.Status + " without saying why; is the socket an edgeraft agent's?",
		}}
	}
	return &Error{Status: resp.StatusCode, ErrorDetail: detail.Error}
}

// dialError describes a failed connection to the socket, with the next step.
type dialError struct {
	socket string
	err    error
}

func (e *dialError) Error() string {
	why := e.err.Error()
	next := "is the agent running there? See its log"
	switch {
	case errors.Is(e.err, fs.ErrNotExist):
		why = "there is no such socket"
		next = "start the agent (systemctl start edgeraft, or edgeraft run), or name its socket with --socket; edgeraft why finds the cause"
	case errors.Is(e.err, syscall.ECONNREFUSED):
		why = "nobody listens there; the agent stopped or crashed"
		next = "start the agent (systemctl start edgeraft, or edgeraft run), or name its socket with --socket; edgeraft why finds the cause"
	case errors.Is(e.err, fs.ErrPermission):
		why = "permission denied"
		next = "join the group edgeraft (sudo usermod -aG edgeraft $USER, then log in again), or use sudo"
		if IsFolderClosed(e.socket) {
			next = "its folder is closed to this user; join the group of its grant, which `sudo edgeraft access list` shows, then log in again"
		}
	case errors.Is(e.err, syscall.EAGAIN):
		why = "its queue of connections is full"
		next = "the agent is overloaded or stuck; try again, and see its log"
	}
	return fmt.Sprintf("%v at %s: %s; %s", ErrUnreachable, e.socket, why, next)
}

// IsFolderClosed reports whether this user may not enter the folder of a socket. That is how a limited socket
// refuses, under any path. The group edgeraft would be no help there, and gives an administrator's rights.
func IsFolderClosed(socket string) bool {
	_, err := os.Stat(socket)
	return errors.Is(err, fs.ErrPermission)
}

// Unwrap lets errors.Is find both ErrUnreachable and the cause.
func (e *dialError) Unwrap() []error { return []error{ErrUnreachable, e.err} }

// cutOffError is the early end of an answer. Its type tells it from the end of a caller's own file.
type cutOffError struct{ error }

func (e cutOffError) Unwrap() error { return e.error }

// ofConnection marks an error that comes from the connection to the agent.
func ofConnection(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return cutOffError{err}
	}
	return err
}

// IsUnreachable reports whether no agent answered: either no agent was listening, or it stopped
// during its answer. It returns false if the caller's context ended the call.
func IsUnreachable(err error) bool {
	if errors.Is(err, ErrUnreachable) {
		return true
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	var broken *net.OpError
	isBroken := errors.As(err, &broken) && broken.Op != "listen" // Op listen belongs to an agent that cannot start
	_, isCutOff := errors.AsType[cutOffError](err)
	return isCutOff || errors.Is(err, ErrInterrupted) || isBroken
}
