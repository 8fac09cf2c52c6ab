package diagnosis

import (
	"context"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/doctor"
)

// diagnoseTimeout limits the time for the agent's answer and the check of its files. The other checks need the
// rest of doctor.Limit.
const diagnoseTimeout = answerTimeout + time.Second

// Subject collects the facts that doctor.Examine needs.
func (d Device) Subject(ctx context.Context) (doctor.Subject, error) {
	silence := doctor.ProbeSilence()
	known, inTime := d.diagnoseInTime(ctx)
	if ctx.Err() != nil { // Ctrl-C
		return doctor.Subject{}, context.Cause(ctx)
	}
	if err := d.ActAsOwner(); err != nil {
		return doctor.Subject{}, err
	}
	s := subjectOf(d.Config)
	s.Silence = silence
	if !inTime {
		s.Agent = doctor.Finding{Level: doctor.Error, Text: "neither the agent nor its files answered in time: is the disk stuck?", Command: "dmesg | tail"}
		return s, nil
	}
	if known.answered {
		s.Status = &known.status
		s.Probe = client.New(d.Config.Socket).Probe
	}
	first, answer := known.First()
	s.Agent = doctor.Finding{Level: doctor.OK, Text: first.Text, Remedy: first.Detail, Command: first.Next}
	if answer.NeedsPerson() {
		s.Agent.Level = doctor.Error
	}
	return s, nil
}

// diagnoseInTime gives up after diagnoseTimeout. Diagnose then continues until the end of the process, because
// a read of a stuck disk cannot be interrupted.
func (d Device) diagnoseInTime(ctx context.Context) (r Result, inTime bool) {
	ctx, cancel := context.WithTimeout(ctx, diagnoseTimeout)
	defer cancel()
	done := make(chan Result, 1)
	go func() { done <- d.Diagnose(ctx) }()
	select {
	case r = <-done:
		return r, true
	case <-ctx.Done():
		return r, false
	}
}

// subjectOf returns the facts that follow from the settings.
func subjectOf(c config.Config) doctor.Subject {
	if abs, err := filepath.Abs(c.DataDir); err == nil {
		c.DataDir = abs
	}
	s := doctor.Subject{
		DataDir: c.DataDir, KeyFile: c.KeyFile, Cluster: c.Cluster, AllowVolatile: c.VolatileStorage == config.VolatileAllow,
		MQTT: c.Uses(config.TransportMQTT), Brokers: c.MQTT.Access, ExpiryWarning: c.MQTT.ExpiryWarning, OnAlarm: c.OnAlarm,
	}
	if access, err := c.HomeAssistantAccess(); err == nil { // it is an error if none is set
		s.HomeAssistant = access
	}
	if access, err := c.BridgeAccess(); err == nil && c.Bridge.Broker != "" && c.Bridge.Any() {
		s.Bridge = access
	}
	if c.Uses(config.TransportUDP) {
		s.UDP = c.UDP.Listen
		s.Peers = c.Peers
		s.Interfaces = c.UDP.Interfaces
		s.Multicast = c.Discovery != config.DiscoveryOff
	}
	return s
}
