package app

import (
	"fmt"
	"strings"
	"testing"
)

func TestHeadIsCountedBeforeItIsParsed(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	var fields []string
	for i := range 2000 {
		fields = append(fields, fmt.Sprint(i, ":"))
	}
	// The helper adds the fields Host and Connection, so this header has exactly maxHeadParts fields.
	s.expect("GET /healthz", 200, "", fields[:maxHeadParts-2]...)
	s.expect("GET /healthz", 400, "100 fields", fields[:200]...)
	s.expect("GET /healthz", 431, "Too Large", fields[:maxParsedFields+1]...)
	s.expect("GET /v1/kv?"+strings.Join(fields, "&"), 400, "100 parameters")
}

func TestLinesOfABodyAreNoFields(t *testing.T) {
	s := serve(t, limits{}, historyBytes)
	put := func(lines int, connection string) string {
		return fmt.Sprintf("PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nConnection: %s\r\nContent-Length: %d\r\n\r\n%s", connection, lines, strings.Repeat("\n", lines))
	}
	pipelined := strings.Repeat(put(1, "keep-alive")+put(20_000, "keep-alive")+put(3990, "keep-alive"), 10) + put(0, "close")
	// Each of the ten repetitions has three puts, and one more put closes the connection.
	if got := strings.Count(s.raw(pipelined, false), "200 OK"); got != 31 {
		t.Errorf("%d of 31 puts succeed", got)
	}
}
