package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// leastRows is what each table keeps on a terminal that is too low for all.
const leastRows = 3

// fitTables returns the tables of a status in at most room lines, as far as leastRows allows. It counts the rows that
// are left out.
func fitTables(s api.Status, now time.Time, width, room int) (string, int) {
	rows := max(room, leastRows)
	for {
		shown, hidden := withRows(s, rows)
		text := ""
		for _, table := range tablesOf(shown, now) {
			text += "\n" + dropColumns(table, width)
		}
		if hidden > 0 {
			text += fmt.Sprintf("Rows left out: %d.\n", hidden)
		}
		if countLines(text, width) <= room || rows == leastRows {
			return text, hidden
		}
		rows--
	}
}

func wholeTables(s api.Status, now time.Time) (text string) {
	for _, table := range tablesOf(s, now) {
		text += "\n" + table
	}
	return text
}

// withRows limits each table, and counts the rows that are left out.
func withRows(s api.Status, limit int) (_ api.Status, hidden int) {
	count := func() int {
		return len(s.Members) + len(s.Services) + len(s.Queues) + len(s.Outbox.Queues) + len(s.Objects)
	}
	all := count()
	s.Members = keepRows(s.Members, limit, func(m api.Member) bool { return m.State == api.MemberAlive })
	s.Services = keepRows(s.Services, limit, func(x api.Service) bool { return x.State == api.ServiceRunning })
	s.Queues = keepRows(s.Queues, limit, health.QueueIsFine)
	s.Outbox.Queues = keepRows(s.Outbox.Queues, limit, func(q api.OutboxQueue) bool { return q.Obstacle == nil })
	s.Objects = s.Objects[:min(len(s.Objects), limit)]
	return s, all - count()
}

// keepRows leaves out the healthy rows first.
func keepRows[Row any](rows []Row, limit int, healthy func(Row) bool) []Row {
	if len(rows) <= limit {
		return rows
	}
	troubled := slices.DeleteFunc(slices.Clone(rows), healthy)
	others := slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return !healthy(r) })
	return append(troubled, others...)[:limit]
}

// dropColumns removes the last columns of an aligned table until no row wraps. The name and the state stay.
func dropColumns(table string, width int) string {
	for countLines(table, width) > strings.Count(table, "\n") {
		header, _, _ := strings.Cut(table, "\n")
		if len(strings.Fields(header)) <= 2 {
			break
		}
		end := max(strings.LastIndex(header, "  "), 0)
		var narrower strings.Builder
		for line := range strings.Lines(table) {
			letters := []rune(line)
			fmt.Fprintln(&narrower, strings.TrimRight(string(letters[:min(len(letters), end)]), " \n"))
		}
		table = narrower.String()
	}
	return table
}
