package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/parse"
	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// config loads the configuration for the command.
func (inv *invocation) config() (config.Config, error) { return inv.configBy(config.Load) }

func (inv *invocation) configBy(load func(config.Source) (config.Config, map[string]string, error)) (config.Config, error) {
	c, origins, err := load(inv.from)
	if err == nil && origins["socket"] == "" && !inv.from.Host.Root {
		packaged := inv.from
		packaged.Host.Root = true
		if p, _, packagedErr := load(packaged); meansPackaged(c, p) {
			inv.from = packaged
			c = p
			err = packagedErr
		}
	}
	if errors.Is(err, fs.ErrPermission) && inv.from.Host.Root {
		err = fmt.Errorf("%w; use sudo, or type this and log in again: sudo usermod -aG edgeraft $USER", err)
	}
	if err != nil {
		return config.Config{}, configError{err}
	}
	return c, nil
}

// meansPackaged reports whether a user without root's rights wants the agent of the package, which has the
// defaults of root. This is so if that agent exists, and no agent of the user runs.
func meansPackaged(own, packaged config.Config) bool {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	return !exists(own.Socket) && (exists(packaged.Socket) || !exists(own.DataDir) && exists(packaged.DataDir))
}

// localConfig is config for commands that open the files of the agent. Root opens them as the user of the
// service.
func (inv *invocation) localConfig() (config.Config, error) {
	c, err := inv.config()
	if err == nil {
		err = agent.ActAsOwner(c.DataDir, "")
	}
	return c, err
}

// agent returns a client of the agent that the command talks to. Its connections end with the process.
// Its calls have the agent's default timeout, which suits the loops that repeat them.
func (inv *invocation) agent() (*client.Client, error) {
	c, err := inv.configBy(config.LoadForClient)
	return client.New(c.Socket).WithTimeout(0), err
}

// do asks the agent for one thing, within --timeout.
func (inv *invocation) do(ctx context.Context, question func(context.Context, *client.Client) error) error {
	agent, err := inv.agent()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, inv.timeout)
	defer cancel()
	return question(ctx, agent.WithTimeout(inv.patience))
}

// call is do for a question with an answer. The question may be a method of the client.
func call[T any](ctx context.Context, inv *invocation, question func(*client.Client, context.Context) (T, error)) (answer T, err error) {
	err = inv.do(ctx, func(ctx context.Context, agent *client.Client) error {
		answer, err = question(agent, ctx)
		return err
	})
	return answer, err
}

// ask returns the action of a command that asks the agent for one thing and prints the answer.
func ask[T any](question func(*client.Client, context.Context) (T, error), print func(*invocation, T)) action {
	return func(ctx context.Context, inv *invocation) error {
		answer, err := call(ctx, inv, question)
		if err != nil {
			return err
		}
		return inv.show(answer, func() { print(inv, answer) })
	}
}

// show prints an answer as JSON, or for people.
func (inv *invocation) show(answer any, forPeople func()) error {
	if inv.json {
		return inv.sayJSON(answer)
	}
	forPeople()
	return nil
}

// say prints a line for people. The caller escapes texts from other sources with format.Printable.
func (inv *invocation) say(format string, args ...any) {
	fmt.Fprintf(inv.stdout, format+"\n", args...)
}

// note prints a message to standard error.
func (inv *invocation) note(format string, args ...any) {
	complain(inv.stderr, "edgeraft "+inv.command.name, fmt.Sprintf(format, args...))
}

// sayJSON prints a value as one line of JSON.
func (inv *invocation) sayJSON(value any) error {
	b, err := marshalJSON(value)
	if err != nil {
		return err
	}
	inv.say("%s", format.JSON(b))
	return nil
}

// marshalJSON is json.Marshal without the escapes for web pages.
func marshalJSON(value any) ([]byte, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return nil, fmt.Errorf("encode the output: %w", err)
	}
	return []byte(strings.TrimSuffix(b.String(), "\n")), nil
}

// shown returns bytes in a form for people.
func shown(b api.Bytes) string {
	data, err := b.Data()
	if err != nil {
		return "" // an event without a value, such as a delete
	}
	return format.Printable(string(data))
}

// open opens a file until the end of the process. "-" is standard input.
func (inv *invocation) open(file string) (io.Reader, error) {
	if file == "-" {
		return inv.stdin, nil
	}
	path, err := parse.Path(file, inv.from.Host.Env["HOME"])
	if err != nil {
		return nil, err
	}
	return safepath.Open(path, os.O_RDONLY)
}

// maxInput limits the bytes from standard input. No agent accepts a larger command or value.
const maxInput = config.MaxCommandBytes

// input reads standard input until its end.
func (inv *invocation) input() ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(inv.stdin, maxInput+1))
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	if len(data) > maxInput {
		return nil, fmt.Errorf("standard input has more than %d bytes, the most that any agent takes", maxInput)
	}
	return data, nil
}

// argOrInput returns positional argument i. If that is "-" or absent, it returns standard input.
func (inv *invocation) argOrInput(i int) ([]byte, error) {
	if i < len(inv.args) && inv.args[i] != "-" {
		return []byte(inv.args[i]), nil
	}
	if i >= len(inv.args) && isTerminal(inv.stdin) {
		return nil, nil // the argument was forgotten: do not wait for input
	}
	return inv.input()
}

// isTerminal reports whether w, an input or an output, is a terminal.
func isTerminal(w any) bool {
	if checked, ok := w.(*checkedWriter); ok {
		w = checked.w
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
