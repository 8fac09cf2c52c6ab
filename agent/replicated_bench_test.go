package agent_test

import (
	"fmt"
	"io"
	"strconv"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// socketOfThree returns a client of one of three voters on loopback.
func socketOfThree(b *testing.B) *client.Client {
	key := agent.NewKey()
	at := addresses(b, 3)
	var last *agent.Agent
	for i := range at {
		settings := map[string]string{"udp.listen": at[i], "name": string(rune('a' + i)), "volatile_storage": "allow"}
		a, err := agent.New(agent.Config{App: bank(0), Dir: testenv.ShortDir(b), Key: key, Devices: 3, Peers: at, Settings: settings, Log: io.Discard})
		if err != nil {
			b.Fatal(err)
		}
		ended := make(chan error)
		go func() { ended <- a.Run(b.Context()) }()
		b.Cleanup(func() { <-ended })
		last = a
	}
	if err := last.Read(b.Context(), func() {}); err != nil {
		b.Fatal(err)
	}
	return last.Client()
}

// BenchmarkCommand compares a command with a put, in turns, for objects with a number of accounts.
func BenchmarkCommand(b *testing.B) {
	socket := socketOfThree(b)
	for _, accounts := range []int{10, 250, 1000, 4000, 8000} {
		b.Run(strconv.Itoa(accounts), func(b *testing.B) {
			state := map[string]int{}
			for i := range accounts {
				state[fmt.Sprintf("name%04d", i)] = 100
			}
			app := agent.JSON(&state, func(e raft.Entry) []byte { state[string(e.Data)]++; return nil })
			size := len(app.Snapshot())
			o, err := replicated.Open(b.Context(), socket, strconv.Itoa(accounts), app, replicated.Options{})
			if err != nil {
				b.Fatal(err)
			}
			defer o.Close()
			var puts, commands time.Duration
			for b.Loop() {
				began := time.Now()
				if _, err := socket.Put(b.Context(), "key", []byte("name0000"), client.PutOptions{}); err != nil {
					b.Fatal(err)
				}
				between := time.Now()
				if _, err := o.Propose(b.Context(), []byte("name0000")); err != nil {
					b.Fatal(err)
				}
				puts += between.Sub(began)
				commands += time.Since(between)
			}
			b.ReportMetric(float64(size), "state-bytes")
			b.ReportMetric(float64(puts.Microseconds())/float64(b.N), "µs/put")
			b.ReportMetric(float64(commands)/float64(puts), "puts/command")
		})
	}
}
