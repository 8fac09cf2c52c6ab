package httpwrite

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// timedWriter records the time that is left at each write and flush.
type timedWriter struct {
	http.ResponseWriter
	deadline time.Time
	left     []time.Duration
}

func (w *timedWriter) SetWriteDeadline(at time.Time) error {
	w.deadline = at
	return nil
}

func (w *timedWriter) Write(p []byte) (int, error) {
	w.Flush()
	return len(p), nil
}

func (w *timedWriter) Flush() { w.left = append(w.left, time.Until(w.deadline)) }

func TestWorkOfTheHandlerDoesNotCount(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		const limit = time.Second
		conn := new(timedWriter)
		Serve(conn, httptest.NewRequest("GET", "/", nil), limit, func(w http.ResponseWriter, _ *http.Request) {
			<-time.After(time.Minute)
			io.WriteString(w, "x")
			<-time.After(time.Minute)
			http.NewResponseController(w).Flush()
			<-time.After(time.Minute)
		})
		conn.Flush() // as net/http does after the handler
		if want := []time.Duration{limit, limit, limit}; !slices.Equal(conn.left, want) {
			t.Errorf("the client had %v, want %v", conn.left, want)
		}
	})
}
