package agent

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
	"github.com/edgeraft/edgeraft/internal/sys/wakeup"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// spareTask finds out whether another broker could take over from one that runs on this device.
type spareTask struct {
	device *device
	needed wakeup.Signal // the broker in use runs on this device
	found  atomic.Int32  // a health.BrokerPlace; BrokerUnknown before the first attempt
}

// place returns health.Traits.Broker. The last connection counts, so a restart of the broker changes nothing.
func (t *spareTask) place() health.BrokerPlace {
	link := t.device.comms.mqtt
	if link == nil {
		return health.BrokerUnknown
	}
	switch s := link.Status(); {
	case s.MaxPacket == 0: // there was no connection yet
		return health.BrokerUnknown
	case !s.Local:
		return health.BrokerElsewhere
	case len(t.device.cfg.MQTT.Brokers) == 1:
		return health.BrokerOnlyHere
	}
	t.needed.Wake()
	return cmp.Or(health.BrokerPlace(t.found.Load()), health.BrokerSpareInDoubt)
}

func (t *spareTask) run(ctx context.Context) error {
	beat := t.device.cfg.Pace()
	var failing time.Duration
	for {
		select {
		case <-t.needed:
		case <-ctx.Done():
			return nil
		}
		answers := t.spareAnswers(ctx)
		t.found.Store(int32(placeWithSpare(answers, failing)))
		t.device.judge.Wake()
		pause := beat.Stretch(reachRetry)
		failing += pause
		if answers {
			pause = beat.Stretch(reachEvery)
			failing = 0
		}
		if !clock.Sleep(ctx, pause) {
			return nil
		}
	}
}

// placeWithSpare gives the host of a spare the time for a restart.
func placeWithSpare(answers bool, failing time.Duration) health.BrokerPlace {
	switch {
	case answers:
		return health.BrokerHereWithSpare
	case failing < health.RestartTakes:
		return health.BrokerSpareInDoubt
	}
	return health.BrokerOnlyHere
}

// spareAnswers reports whether a broker on another host takes the login.
func (t *spareTask) spareAnswers(ctx context.Context) bool {
	access := t.device.cfg.MQTT.Access
	inUse := t.device.comms.mqtt.Status().Broker
	return slices.ContainsFunc(access.Brokers, func(url string) bool {
		if url == inUse {
			return false
		}
		x := mqttcomms.ExamineLogin(ctx, access, url)
		if x.Fault == mqttcomms.FaultClientID { // it runs, and admits only the IDs of the devices
			return true
		}
		return x.Fault == mqttcomms.NoFault && !x.Local
	})
}
