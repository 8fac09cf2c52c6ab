package app

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/raft"
)

// An agent that stops does not wait for programs that wait for a lock. Meanwhile it would take
// no part in the cluster, and programs would lose their locks.
func TestShutdownEndsTheWaitForALock(t *testing.T) {
	inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
		locks := lock.New(kv.New(kv.Options{}))
		taken, err := lock.Acquire("boiler", "aaaaaaaaaaaaaaaa", lock.DefaultTTL, "", lock.Start{})
		if err != nil {
			t.Fatal(err)
		}
		locks.Apply(raft.Entry{Index: 1, Term: 1, Kind: raft.EntryCommand, Data: taken})
		s.Locks = lock.NewAgent(&locks.State, s.Node, "bbbbbbbbbbbbbbbb", 1, time.Second)
		began := time.Now()
		if _, err := io.WriteString(conn, "POST /v1/locks/boiler/acquire?wait=60s HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		go func() {
			<-time.After(time.Second)
			s.endWatchers()
		}()
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); answer.StatusCode != http.StatusConflict || took != time.Second {
			t.Errorf("%s after %v", answer.Status, took)
		}
	})
}

// The cluster counts the start of a job, and the answer is lost. The repetition gets the answer.
// Otherwise the job would run on no device.
func TestTheAnswerToTheStartOfAJobIsLost(t *testing.T) {
	inSimulatedTime(t, func(conn net.Conn, s *Server, _ *History) {
		s.Node.(*instantNode).lost = 1
		answers := bufio.NewReader(conn)
		for i, try := range []struct {
			key  string
			want int
		}{{"k", http.StatusGatewayTimeout}, {"k", http.StatusOK}, {"another", http.StatusConflict}} {
			if _, err := fmt.Fprintf(conn, "POST /v1/locks/backup/once?every=1h HTTP/1.1\r\nHost: x\r\nIdempotency-Key: %s\r\n\r\n", try.key); err != nil {
				t.Fatal(err)
			}
			answer, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(answer.Body)
			if err != nil || answer.StatusCode != try.want {
				t.Errorf("call %d: %s %s, %v", i+1, answer.Status, body, err)
			}
		}
		if n := s.Node.(*instantNode).index; n != 2 {
			t.Errorf("%d entries were written, so a refusal wears out the cards", n)
		}
	})
}

// Cluster time stands still in an outage, and the schedule of a job does not.
func TestAJobRunsOnTimeAfterAnOutage(t *testing.T) {
	inSimulatedTime(t, func(_ net.Conn, s *Server, _ *History) {
		for _, try := range []struct {
			after time.Duration
			runs  bool
		}{{0, true}, {53 * time.Minute, false}, {7 * time.Minute, true}, {time.Minute, false}} {
			<-time.After(try.after)
			_, err := s.startOnce(t.Context(), &request{socket: s.main, name: "backup", query: map[string]string{"every": "1h"}, w: httptest.NewRecorder()})
			if (err == nil) != try.runs {
				t.Errorf("after a further %v: %v", try.after, err)
			}
		}
	})
}
