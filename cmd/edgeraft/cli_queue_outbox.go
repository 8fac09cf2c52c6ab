package main

import (
	"bytes"
	"context"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// listOutbox prints each page before it asks for the next, because an outbox may be larger than the device's memory.
// For people each page is a table of its own. With --json, all pages make one list.
func (inv *invocation) listOutbox(ctx context.Context, queue string) error {
	list := jsonList{inv: inv, before: `{"jobs":[`}
	for after := uint64(0); ; {
		page, err := call(ctx, inv, func(agent *client.Client, ctx context.Context) (api.Jobs, error) {
			return agent.OutboxPage(ctx, queue, after)
		})
		if err != nil {
			return err
		}
		if inv.json {
			err = list.add(page)
		} else {
			printJobs(inv.stdout, page.Jobs, nil)
		}
		if err != nil || page.Next == 0 {
			return err
		}
		after = page.Next
	}
}

// jsonList prints an api.Jobs in parts.
type jsonList struct {
	inv *invocation
	// before is the text that must precede the next jobs.
	before string
}

func (l *jsonList) add(page api.Jobs) error {
	text, err := marshalJSON(page.Jobs)
	if err != nil {
		return err
	}
	// Only the last page can be empty.
	if len(page.Jobs) == 0 && l.before == "," {
		l.before = ""
	}
	end := ""
	if page.Next == 0 {
		end = "]}\n"
	}
	_, err = fmt.Fprintf(l.inv.stdout, "%s%s%s", l.before, bytes.Trim(text, "[]\n"), end)
	l.before = ","
	return err
}
