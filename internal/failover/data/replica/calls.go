package replica

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// Agent is what replication needs of this device's agent. *client.Client implements it.
type Agent interface {
	Data(ctx context.Context, name, after string) (api.DataSet, error)
	ChangeData(ctx context.Context, name string, change api.DataChange) (api.DataSet, error)
	Members(ctx context.Context) (api.Members, error)
	Status(ctx context.Context) (api.Status, error)
	CallProgram(ctx context.Context, name, topic, to string, request []byte) ([]byte, error)
	ServeProgram(ctx context.Context, name, topic string, serve func(ctx context.Context, from string, request []byte) ([]byte, error))
}

// The topics of the calls beside the stream. Each is served by itself, so a slow one delays no other.
// Requests and answers are JSON.
const (
	topicDescribe = "data-describe"
	topicFollow   = "data-follow"
	topicChoose   = "data-choose"
	topicHalt     = "data-halt"
	topicOrder    = "data-order"
	topicBlocks   = "data-blocks"
	topicVerify   = "data-verify"
	topicPage     = "data-page"
	topicImport   = "data-import"
	topicSurvey   = "data-survey"
)

func call[Answer any](ctx context.Context, agent Agent, name, topic, device string, request any) (answer Answer, err error) {
	text, err := json.Marshal(request)
	if err == nil {
		text, err = agent.CallProgram(ctx, name, topic, device, text)
	}
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	return answer, err
}

// callWithRetry repeats a call whose work may take longer than the relay waits.
func callWithRetry[Answer any](ctx context.Context, agent Agent, name, topic, device string, request any) (Answer, error) {
	for {
		answer, err := call[Answer](ctx, agent, name, topic, device, request)
		if client.Code(err) != api.CodeNoAnswer {
			return answer, err
		}
		if _, gone := Describe(ctx, agent, name, device); client.Code(gone) == api.CodeNoAnswer || ctx.Err() != nil {
			return answer, err
		}
		clock.Sleep(ctx, retryPause)
	}
}

// untilRestart returns a context that ends when a device has another process than the one that has described its
// copy. A call to the old one gets no answer for a minute, and its repetition could then replace the data of a
// service that has long returned.
func untilRestart(ctx context.Context, agent Agent, name, device string, copies []DeviceCopy) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	if i := slices.IndexFunc(copies, func(c DeviceCopy) bool { return c.Device == device && c.Error == "" }); i >= 0 {
		go func() { cancel(awaitRestart(ctx, agent, name, copies[i])) }()
	}
	return ctx, func() { cancel(nil) }
}

func awaitRestart(ctx context.Context, agent Agent, name string, before DeviceCopy) error {
	for {
		if !clock.Sleep(ctx, heartbeat) {
			return ctx.Err()
		}
		now, err := Describe(ctx, agent, name, before.Device)
		if err == nil && !now.Started.Equal(before.Started) {
			return fmt.Errorf("edgeraft has restarted on %s", before.DeviceName)
		}
	}
}

func serve[Request, Answer any](ctx context.Context, r *Replica, topic string, handle func(context.Context, string, Request) (Answer, error)) {
	r.Agent.ServeProgram(ctx, r.Name, topic, func(ctx context.Context, from string, text []byte) ([]byte, error) {
		var request Request
		if err := json.Unmarshal(text, &request); err != nil {
			return nil, fmt.Errorf("malformed call: %w", err)
		}
		answer, err := handle(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return json.Marshal(answer)
	})
}
