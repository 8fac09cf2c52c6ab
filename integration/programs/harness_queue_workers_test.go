package programs

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/held"
)

const (
	roleQueueWorkers = "queue-workers"
	workersPerDevice = 8
)

// queueWorkers is a program that works on testQueue, and writes each step to a journal.
type queueWorkers struct {
	device  string
	journal jobJournal
	// While holdFile exists, the first worker does not finish its job.
	holdFile string
}

func (w queueWorkers) run() error {
	socket := os.Getenv("EDGERAFT_SOCKET")
	tapped := fmt.Sprintf("%s%d", socket, os.Getpid())
	listener, err := net.Listen("unix", tapped)
	if err != nil {
		return err
	}
	ended := make(chan error)
	go func() { ended <- http.Serve(listener, w.tap(socket)) }()
	opts := held.Options{Report: func(err error) { fmt.Println(err) }}
	for i := range workersPerDevice {
		go func() {
			ended <- held.Work(context.Background(), client.New(tapped), testQueue, opts, func(ctx context.Context, job held.Job) error {
				return w.attempt(ctx, job, i == 0)
			})
		}()
	}
	return <-ended
}

func (w queueWorkers) attempt(ctx context.Context, job held.Job, mayHold bool) error {
	step := jobStep{Device: w.device, ID: fmt.Sprint(job.ID), Value: string(job.Value), Attempt: job.Attempts}
	w.journal.add(stepStart, step)
	if _, err := os.Stat(w.holdFile); mayHold && err == nil {
		fmt.Println("holding")
		<-ctx.Done()
		w.journal.add(stepAbort, step)
		return ctx.Err()
	}
	w.journal.add(stepFinish, step)
	return nil
}

// tap passes calls on to the agent. It records the acknowledgement of a done, which held.Work does not reveal.
func (w queueWorkers) tap(socket string) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "edgeraft"})
	proxy.Transport = &http.Transport{
		MaxIdleConnsPerHost: 2 * workersPerDevice,
		DialContext:         func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) },
	}
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	proxy.ModifyResponse = func(r *http.Response) error {
		if path.Base(r.Request.URL.Path) == "done" && r.StatusCode == http.StatusOK {
			w.journal.add(stepDone, jobStep{Device: w.device, ID: r.Request.URL.Query().Get("id")})
		}
		return nil
	}
	return proxy
}

// runQueueWorkers is the helper program of roleQueueWorkers. It ends only with an error.
func runQueueWorkers(args []string) error {
	workers := queueWorkers{device: args[0], journal: jobJournal(args[1]), holdFile: args[2]}
	return fmt.Errorf("the workers have ended: %w", workers.run())
}
