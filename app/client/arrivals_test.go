package client

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

// serveTopics serves the topics "logs" and "page" at an agent whose first answer for each is that no call has come.
// It returns the topics of those answers, and of the calls that are served after them.
func serveTopics(t *testing.T, arrivals http.HandlerFunc) (emptied, served <-chan string) {
	empty := make(chan string, 2)
	var mu sync.Mutex
	polls := map[string]int{}
	c := agent(t, func(w http.ResponseWriter, r *http.Request) {
		topic := r.URL.Query().Get("topic")
		switch path.Base(r.URL.Path) {
		case "arrivals":
			arrivals(w, r)
		case "serve":
			mu.Lock()
			polls[topic]++
			poll := polls[topic]
			mu.Unlock()
			switch poll {
			case 1:
				empty <- topic
			case 2:
				w.Header().Set(api.HeaderCall, "1")
			default:
				<-r.Context().Done()
			}
		}
	})
	calls := make(chan string, 2)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	for _, topic := range []string{"logs", "page"} {
		serving.Go(func() {
			c.ServeProgram(t.Context(), "wiki", topic, func(context.Context, string, []byte) ([]byte, error) {
				calls <- topic
				return nil, nil
			})
		})
	}
	return empty, calls
}

func TestTopicsWaitForArrivals(t *testing.T) {
	announce := make(chan string)
	emptied, served := serveTopics(t, func(w http.ResponseWriter, r *http.Request) {
		select {
		case topic := <-announce:
			fmt.Fprintln(w, topic) // the end of this stream makes the client open the next
		case <-r.Context().Done():
		}
	})
	<-emptied
	<-emptied
	for _, topic := range []string{"page", "logs"} {
		select {
		case announce <- topic:
		case got := <-served:
			t.Fatalf("%s asks for a call that was not announced", got)
		}
		if got := <-served; got != topic {
			t.Fatalf("%s is served after the announcement of %s", got, topic)
		}
	}
}

func TestTopicsWaitByThemselvesAfterARefusal(t *testing.T) {
	subscribed := make(chan struct{})
	emptied, served := serveTopics(t, func(w http.ResponseWriter, _ *http.Request) {
		<-subscribed
		w.WriteHeader(http.StatusTooManyRequests)
		fmt.Fprintf(w, `{"error":{"code":%q}}`, api.CodeTooMany)
	})
	<-emptied
	<-emptied
	close(subscribed)
	if first := <-served; first == <-served {
		t.Errorf("only %s is served", first)
	}
}
