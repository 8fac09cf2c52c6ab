package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

func printQueues(out io.Writer, queues []api.Queue) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	// The last column would only widen the status of a cluster without subscriptions.
	subscribedHead := ""
	if slices.ContainsFunc(queues, func(q api.Queue) bool { return q.Subscribed }) {
		subscribedHead = "\tSUBSCRIBED"
	}
	fmt.Fprintln(table, "QUEUE\tWAITING\tRUNNING\tPAUSED\tFAILED\tSIZE\tSCHEDULED\tWORKERS\tOLDEST"+subscribedHead)
	for _, q := range queues {
		workers := strconv.Itoa(q.Workers)
		oldest := jobTime(q.OldestMS)
		if q.Untracked {
			workers = "?"
			oldest = "?"
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%s\t%d\t%s\t%s",
			format.Printable(q.Name), q.Waiting, q.Running, q.Paused, q.Failed, format.Size(uint64(q.Bytes)), q.Scheduled, workers, oldest)
		switch {
		case q.Subscribed:
			fmt.Fprint(table, "\tyes")
		case subscribedHead != "":
			fmt.Fprint(table, "\tno")
		}
		fmt.Fprintln(table)
	}
	_ = table.Flush() // out remembers its error
}

func printOutbox(out io.Writer, queues []api.OutboxQueue) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "OUTBOX\tJOBS\tSIZE\tHELD UP BY")
	for _, q := range queues {
		obstacle := "-"
		if q.Obstacle != nil {
			obstacle = q.Obstacle.Code
		}
		fmt.Fprintf(table, "%s\t%d\t%s\t%s\n", format.Printable(q.Name), q.Jobs, format.Size(uint64(q.Bytes)), format.Printable(obstacle))
	}
	_ = table.Flush() // out remembers its error
}

// shownValueRunes is the width after which a table cuts a value.
const shownValueRunes = 60

func printJobs(out io.Writer, jobs []api.Job, members []api.Member) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "JOB\tSTATE\tATTEMPTS\tDEVICE\tVALUE\tERROR\tAGE\tTIMING")
	for _, j := range jobs {
		value := []rune(shown(j.Bytes))
		if len(value) > shownValueRunes {
			value = append(value[:shownValueRunes], '…')
		}
		id := "-"
		if j.ID != 0 {
			id = strconv.FormatUint(j.ID, 10)
		}
		device := format.Printable(cmp.Or(health.Label(members, j.Device), "-"))
		fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\t%s\t%s\n",
			id, format.Printable(j.State), j.Attempts, device, string(value), format.Printable(cmp.Or(j.Error, "-")), jobTime(j.AgeMS), jobTiming(j))
	}
	_ = table.Flush() // out remembers its error
}

func jobTiming(j api.Job) string {
	switch {
	case j.RunningMS > 0:
		return "running for " + jobTime(j.RunningMS)
	case j.DueInMS > 0:
		return "due in " + jobTime(j.DueInMS)
	case j.WithinMS > 0:
		return "within " + jobTime(j.WithinMS)
	}
	return "-"
}

func jobTime(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return format.Duration(time.Duration(ms) * time.Millisecond)
}
