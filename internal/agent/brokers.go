package agent

import (
	"context"
	"errors"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/bridge"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/raft"
)

// topicBridge is the call with which a leader asks whether a member could bridge in its place.
const topicBridge = "bridge"

// brokerTasks serve other programs at MQTT brokers. Each one is nil unless the settings ask for it.
type brokerTasks struct {
	homeAssistant *bridge.HomeAssistant
	bridge        *bridge.Bridge
}

func newBrokerTasks(a *agent) brokerTasks {
	cfg := &a.cfg
	var t brokerTasks
	// The settings are valid, so an error means that no broker is set.
	if access, err := cfg.HomeAssistantAccess(); err == nil {
		t.homeAssistant = bridge.NewHomeAssistant(access, cfg.Cluster, a.log)
	}
	if access, err := cfg.BridgeAccess(); err == nil && cfg.Bridge.Any() {
		t.bridge = bridge.New(bridge.Config{
			Rules: cfg.Bridge.Rules, Access: access, Cluster: cfg.Cluster, Socket: cfg.Socket, MaxValue: cfg.Limits.CommandBytes, Log: a.log,
			AskMember: func(ctx context.Context, id, question string) error {
				_, err := a.callMember(ctx, raft.NodeID(id), topicBridge, []byte(question))
				return err
			},
		})
	}
	return t
}

func (t brokerTasks) run(ctx context.Context) error {
	var tasks []task
	if t.homeAssistant != nil {
		tasks = append(tasks, t.homeAssistant.Run)
	}
	if t.bridge != nil {
		tasks = append(tasks, t.bridge.Run)
	}
	return runTasks(ctx, tasks...)
}

// answerLeader is the handler of topicBridge.
func (t brokerTasks) answerLeader(ctx context.Context, _ raft.NodeID, question []byte) ([]byte, error) {
	if t.bridge == nil {
		return nil, errors.New("this device has no bridge")
	}
	return nil, t.bridge.CanSucceed(ctx, string(question))
}

// bridgeSum is health.Traits.Bridge.
func (t brokerTasks) bridgeSum() uint32 {
	if t.bridge == nil {
		return 0
	}
	return t.bridge.Sum()
}

// update passes on a new status. recent returns the locks of the last days.
func (t brokerTasks) update(s api.Status, recent func() []string) {
	if t.homeAssistant != nil {
		t.homeAssistant.Update(s, recent)
	}
	if t.bridge != nil {
		t.bridge.Update(s)
	}
}

func (t brokerTasks) fill(f *health.Facts, leading bool) {
	if t.homeAssistant != nil && leading {
		f.Device.HomeAssistantError = t.homeAssistant.Problem()
	}
	if t.bridge != nil {
		facts := t.bridge.Facts(leading)
		f.Status.Bridge = &facts.Status
		f.Device.BridgeError = facts.Problem
		f.Device.BridgeRefusal = facts.Refusal
		f.Device.BridgeOverload = facts.Overload
	}
}
