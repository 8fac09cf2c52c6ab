package replica

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// restartingDevice starts a new process at each choice, which therefore gets no answer.
type restartingDevice struct {
	Agent
	restarts atomic.Int64
}

func (*restartingDevice) Data(context.Context, string, string) (api.DataSet, error) {
	return api.DataSet{ID: "x", Holder: "a", Current: []string{"a"}}, nil
}

func (*restartingDevice) Status(context.Context) (api.Status, error) {
	return api.Status{Members: []api.Member{{ID: "a", Name: "attic", State: api.MemberAlive}}}, nil
}

func (d *restartingDevice) CallProgram(ctx context.Context, _, topic, _ string, _ []byte) ([]byte, error) {
	if topic == topicDescribe {
		return json.Marshal(Description{Verifies: true, Started: time.Unix(d.restarts.Load(), 0)})
	}
	d.restarts.Add(1)
	clock.Sleep(ctx, time.Minute)
	return nil, errors.New("no answer")
}

func TestChoiceEndsWithTheProcessThatHadIt(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		err := Choose(t.Context(), new(restartingDevice), "app", "a", Choice{Point: 1})
		if err == nil || !strings.Contains(err.Error(), "restarted on attic") || !strings.Contains(err.Error(), "data list app") {
			t.Errorf("the command ends with: %v", err)
		}
	})
}

// oldDevice describes its copy as release 0.5 does.
type oldDevice struct{ restartingDevice }

func (*oldDevice) CallProgram(context.Context, string, string, string, []byte) ([]byte, error) {
	return []byte(`{"format":2,"usable":true}`), nil
}

func TestTooOldDeviceIsRefused(t *testing.T) {
	_, err := PlanImport(t.Context(), new(oldDevice), "app", "a", nil)
	if err == nil || err.Error() != "attic: "+errTooOld.Error() {
		t.Errorf("the import ends with: %v", err)
	}
}
