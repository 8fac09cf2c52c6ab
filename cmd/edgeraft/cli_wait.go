package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// goal is a state for which a script can wait.
type goal string

const (
	goalMember goal = "member"
	goalFine   goal = "fine"
)

// askEvery is the pause between two looks at the status. The agent may restart meanwhile, which would end
// a stream of events.
const askEvery = 250 * time.Millisecond

// waitFlag defines --wait. Its value is 0 only if the flag is absent: a script that gives a limit relies on
// the check.
func waitFlag(flags *flag.FlagSet, usage string) *time.Duration {
	var limit time.Duration
	flags.Func("wait", usage, func(text string) error {
		if err := (*duration)(&limit).Set(text); err != nil {
			return err
		}
		if limit <= 0 {
			return errors.New("give more than 0, such as 2m")
		}
		return nil
	})
	return &limit
}

// shownBy reports whether a status has the state.
func (g goal) shownBy(s api.Status) bool {
	member := s.Node.State == "member" && s.Cluster.Leader != ""
	if g == goalMember {
		return member
	}
	return member && s.Answer.Level == api.LevelFine
}

// awaitGoal returns the first status that has the state. After the limit, it returns the last status, if
// there was one, and an error. It also waits for an agent that has yet to start.
func (inv *invocation) awaitGoal(ctx context.Context, g goal, limit time.Duration) (last *api.Status, err error) {
	agent, err := inv.agent()
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	obstacle := errors.New("the agent has not answered")
	for waiting.Err() == nil {
		status, err := agent.Status(waiting)
		switch {
		case errors.Is(err, fs.ErrPermission): // no waiting changes that
			return nil, err
		case err != nil && waiting.Err() != nil: // the earlier obstacle says more
		case err != nil:
			obstacle = err
		case !g.shownBy(status):
			last = &status
			obstacle = fmt.Errorf("%s %s\nsee: edgeraft why", status.Answer.Text, status.Answer.Detail)
		case catchUp(waiting, agent) != nil: // a status needs some seconds to show an outage
			last = &status
			obstacle = errors.New("no quorum answers; see: edgeraft why")
		default:
			return &status, nil
		}
		clock.Sleep(waiting, askEvery)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return last, fmt.Errorf("the state %q was not reached within %s: %w", g, format.Duration(limit), obstacle)
}

// catchUp returns once a quorum has confirmed that the agent knows all changes. Every read does that.
func catchUp(ctx context.Context, agent *client.Client) error {
	_, err := agent.List(ctx, "edgeraft/none/", client.ListOptions{})
	return err
}
