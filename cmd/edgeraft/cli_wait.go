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
	"github.com/edgeraft/edgeraft/internal/monitor/health"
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

// obstacleIn returns why a status lacks the state, or nil.
func (g goal) obstacleIn(s api.Status) error {
	answer := fmt.Errorf("%s %s\nsee: edgeraft why", s.Answer.Text, s.Answer.Detail)
	switch {
	case s.Node.State != "member", s.Cluster.Leader == "":
		return answer
	case g == goalMember:
		return nil
	case s.Answer.Level != api.LevelFine:
		return answer
	}
	for _, m := range s.Members {
		if m.State == api.MemberRestarting { // that needs no person, but a script must not restart the next one
			return fmt.Errorf("%s has stopped, and is not back yet", health.Label(s.Members, m.ID))
		}
	}
	return nil
}

// confirm is obstacleIn with a question to the quorum, because a status needs some heartbeats to show an outage.
func (g goal) confirm(ctx context.Context, agent *client.Client, s api.Status) error {
	if err := g.obstacleIn(s); err != nil {
		return err
	}
	if catchUp(ctx, agent) != nil {
		return errors.New("no quorum answers; see: edgeraft why")
	}
	return nil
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
		default:
			last = &status
			obstacle = g.confirm(waiting, agent, status)
		}
		if obstacle == nil {
			return last, nil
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

// withLeader makes a change for which the agent does not wait out an election. After no_leader the change has had no
// effect, so it is made once more when a leader answers.
func withLeader(ctx context.Context, agent *client.Client, change func() error) error {
	err := change()
	if client.Code(err) == api.CodeNoLeader && catchUp(ctx, agent) == nil {
		return change()
	}
	return err
}
