package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
)

// commandsHad says that a reader has all commands of a cluster before the index next. That is 0 until its watch has
// begun.
type commandsHad struct {
	next    uint64
	cluster string
}

// errCaughtUp ends the watch of catchUp.
var errCaughtUp = errors.New("all commands are delivered")

func withoutView(cluster string) string {
	id, _, _ := strings.Cut(cluster, api.ViewSeparator)
	return id
}

// catchUp delivers the commands that lie between a reader's position and the mark that ends the present keys. Those keys
// make up for missed changes of keys, but nothing stands in for a command.
func (c *Client) catchUp(ctx context.Context, had *commandsHad, mark api.Event, deliver func([]api.Event) error) error {
	if had.next == 0 {
		return nil
	}
	at := position{next: had.next}
	// Nothing tells which commands of another log the reader lacks, so it can go on only if that log has none.
	isOtherLog := had.cluster != "" && mark.Cluster != "" && withoutView(had.cluster) != withoutView(mark.Cluster)
	if isOtherLog {
		at.next = 1
	}
	if at.next > mark.Index {
		return nil
	}
	err := c.Watch(ctx, WatchOptions{From: at.next, Commands: true, Progress: true, Stale: true}, func(e api.Event) error {
		commands := slices.DeleteFunc(at.take(e, false), func(e api.Event) bool { return e.Index > mark.Index })
		if isOtherLog && len(commands) > 0 {
			return errOtherLog(mark.Cluster)
		}
		if err := deliver(commands); err != nil {
			return err
		}
		if !isOtherLog {
			had.next = min(at.next, mark.Index+1)
		}
		if at.next > mark.Index {
			return errCaughtUp
		}
		return nil
	})
	// A socket that refuses this watch shows no commands in any other.
	if errors.Is(err, errCaughtUp) || Code(err) == api.CodeForbidden {
		return nil
	}
	return err
}

func errOtherLog(cluster string) error {
	message := fmt.Sprintf("the agent belongs to the cluster %s now, as after a recover, so commands may be missing; start again to watch that one", withoutView(cluster))
	return &Error{Status: http.StatusConflict, ErrorDetail: api.ErrorDetail{Code: api.CodeUnknownPosition, Message: message}}
}
