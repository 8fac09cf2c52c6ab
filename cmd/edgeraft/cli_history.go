package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// maxShownEvents leaves the screen to the outages.
const maxShownEvents = 10

// pastReport is the history with the findings that belong into it.
type pastReport struct {
	api.History
	Findings []api.Finding `json:"findings,omitempty"`
}

var historyCommand = command{
	name: "history", scope: scopeAgent, json: true,
	summary: "show what was down in the last week, and the notes about the past",
	details: "It also prints the newest events. --json has all of them.",
	example: "edgeraft history",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		past, err := call(ctx, inv, (*client.Client).History)
		if err != nil {
			return err
		}
		status, err := call(ctx, inv, (*client.Client).Status)
		if err != nil {
			return err
		}
		report := pastReport{past, health.Arrange(status).Past}
		return inv.show(report, func() { report.print(inv.stdout, time.Now(), terminalWidth(inv.stdout)) })
	}),
}

func (r pastReport) print(out io.Writer, now time.Time, width int) {
	row := func(when, text string) {
		label := fmt.Sprintf("  %-12s  ", when)
		fmt.Fprintln(out, label+foldBehind(text, len(label), width))
	}
	switch {
	case r.Since.IsZero():
		fmt.Fprintln(out, "There is no history yet: this agent has not had a quorum since it started.")
	case len(r.Outages) == 0:
		fmt.Fprintf(out, "No outage was recorded since %s.\n", format.Clock(r.Since, now))
	default:
		fmt.Fprintf(out, "What was down since %s:\n", format.Clock(r.Since, now))
	}
	for _, o := range r.Outages {
		if o.From.IsZero() {
			row("until "+format.Clock(o.Until, now), o.Text)
		} else {
			row(format.Clock(o.From, now), o.Text)
		}
	}
	if len(r.Events) > 0 {
		fmt.Fprintln(out, "\nWhat happened last:")
	}
	for _, e := range r.Events[:min(len(r.Events), maxShownEvents)] {
		row(format.Clock(e.Time, now), e.Text)
	}
	printInFull(out, r.Findings, width)
}
