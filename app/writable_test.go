package app

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"testing"

	"github.com/edgeraft/edgeraft/app/client"
)

func TestWatchersThatDoNotReadHoldNoSharedMemory(t *testing.T) {
	s := serve(t, limits{}, 4<<20)
	value := make([]byte, 60<<10) // six times as long in JSON
	var first uint64
	for range 3 {
		index, err := s.client.Put(t.Context(), "key", value, client.PutOptions{})
		if err != nil {
			t.Fatal(err)
		}
		first = cmp.Or(first, index)
	}
	var stalled []*bufio.Reader
	for range 100 {
		_, lines := s.lines(fmt.Sprint("/v1/watch?from=", first))
		stalled = append(stalled, lines)
	}
	for _, e := range take(t, s.client, client.WatchOptions{From: first}, 3) {
		if got, err := e.Data(); err != nil || !bytes.Equal(got, value) {
			t.Errorf("event %d has %d bytes: %v", e.Index, len(got), err)
		}
	}
	// The healthy watcher did not have to wait until the others were disconnected.
	for range 3 {
		next(t, stalled[0])
	}
}
