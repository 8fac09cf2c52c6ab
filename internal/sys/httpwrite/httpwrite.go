// Package httpwrite limits the time that an HTTP client may take to read an answer. Unlike with
// http.Server.WriteTimeout, the handler's own work does not count, so a slow device does not answer with a bare EOF.
package httpwrite

import (
	"net/http"
	"time"
)

// Serve calls handler with a writer that gives the client the time limit for each write and flush.
func Serve(w http.ResponseWriter, r *http.Request, limit time.Duration, handler http.HandlerFunc) {
	limited := &writer{w, limit}
	handler(limited, r)
	limited.renewDeadline() // for the rest of the answer, which net/http has buffered
}

type writer struct {
	http.ResponseWriter
	limit time.Duration
}

func (w *writer) renewDeadline() {
	// It fails for a writer without deadlines, and for a closed connection, which the write then reports.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(w.limit))
}

func (w *writer) Write(p []byte) (int, error) {
	w.renewDeadline()
	return w.ResponseWriter.Write(p)
}

// FlushError is for http.ResponseController.
func (w *writer) FlushError() error {
	w.renewDeadline()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (w *writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }
