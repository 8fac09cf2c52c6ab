package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/export"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/archive"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica/stream"
)

// exportPatience is the wait for a holder that sends nothing and gives no reason. It may be reading its files.
const exportPatience = 10 * time.Minute

// Export writes one version of a running program's data as a tar archive, with the paths of the holder. It
// gets the version like a standby, so it works on any device.
func Export(ctx context.Context, agent Agent, origin archive.Origin, out io.Writer, options export.Options) error {
	name := origin.Service
	set, err := agent.Data(ctx, name, "")
	if err != nil {
		return err
	}
	if set.ID == "" || set.Holder == "" {
		return fmt.Errorf("%s does not run with --data on any device; see: edgeraft service status %[1]s", name)
	}
	holder, err := Describe(ctx, agent, name, set.Holder)
	if err != nil {
		return err
	}
	builder := export.New(out, origin, set.ID, holder.Folders, options)
	defer builder.Close()
	if err := fetchVersion(ctx, agent, name, set.Holder, builder); err != nil {
		return err
	}
	return builder.Finish(ctx)
}

func fetchVersion(ctx context.Context, agent Agent, name, holder string, builder *export.Builder) error {
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	receiver := stream.Receiver{Sink: builder, Wear: new(stream.Wear), Accept: func(_ context.Context, from string, _ stream.Offer) error {
		if from != holder {
			return errNotHolder
		}
		return nil
	}}
	request := followRequest{Session: rand.Uint64(), Guest: true}
	result := make(chan error, 1)
	var idleSince atomic.Pointer[time.Time] // nil during a call, which may wait for the reader of the archive
	idleSince.Store(new(time.Now()))
	serving.Go(func() {
		over := false
		agent.ServeProgram(ctx, name, request.topic(), func(ctx context.Context, from string, message []byte) ([]byte, error) {
			if over {
				return nil, errors.New("the export is over")
			}
			since := idleSince.Swap(nil)
			before := builder.Progress()
			answer, err := receiver.Serve(ctx, from, message)
			if builder.Progress() != before {
				since = new(time.Now())
			}
			idleSince.Store(since)
			if _, failed := errors.AsType[stream.StoreError](err); builder.Complete() || (failed && !errors.Is(err, export.ErrAgain)) {
				over = true
				result <- err
			}
			return answer, err
		})
	})
	for {
		answer, err := call[followAnswer](ctx, agent, name, topicFollow, holder, request)
		if err != nil {
			return err
		}
		select {
		case err := <-result:
			return err
		case <-time.After(heartbeat):
		}
		switch since := idleSince.Load(); {
		case since == nil:
		case answer.Trouble != "" && time.Since(*since) > troubleFor:
			return fmt.Errorf("the holder cannot take a snapshot: %s", answer.Trouble)
		case time.Since(*since) > exportPatience:
			return fmt.Errorf("the holder has sent no data for %.0f minutes; see: edgeraft service status %s", exportPatience.Minutes(), name)
		}
	}
}
