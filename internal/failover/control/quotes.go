package control

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
)

// extraTimeout limits a call to a supervisor without whose answer a command goes on.
const extraTimeout = 2 * time.Second

// Quoted adds the last log lines to the failures of a service. For any user but root, it returns s as it is.
func (c Cluster) Quoted(ctx context.Context, s api.Service) api.Service {
	if s.Spec == nil {
		return s
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), extraTimeout) // also after the command's own timeout
	defer cancel()
	ask := func(device string) (quotes failover.Quotes) {
		if text, err := c.Agent.CallProgram(ctx, s.Name, failover.TopicQuotes, device, nil); err == nil {
			_ = json.Unmarshal(text, &quotes)
		}
		return quotes
	}
	detail := s.Detail
	if s.Device != "" && detail != "" {
		s.Detail = ask(s.Device).Into(detail)
	}
	s.Standbys = slices.Clone(s.Standbys)
	for i, b := range s.Standbys {
		if !b.Failed {
			continue
		}
		quotes := ask(b.Device)
		s.Standbys[i].Reason = quotes.Into(b.Reason)
		if s.Device == "" && s.Detail == detail {
			s.Detail = quotes.Into(detail)
		}
	}
	return s
}

// explain is Quoted for a service and for an error that tells of its failure.
func (c Cluster) explain(ctx context.Context, s api.Service, err error) (api.Service, error) {
	quoted := c.Quoted(ctx, s)
	if quoted.Detail != s.Detail && s.State == api.ServiceFailing {
		err = Failure(quoted)
	}
	return quoted, err
}

// WithChecks returns the services with the texts of their checks, which the status lacks. The texts stay hidden from
// users other than root, and without a quorum.
func (c Cluster) WithChecks(ctx context.Context, services ...api.Service) []api.Service {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), extraTimeout)
	defer cancel()
	services = slices.Clone(services)
	for i, s := range services {
		if s.Spec == nil || s.Spec.Check != api.HiddenCheck {
			continue
		}
		if order, err := c.Agent.Service(ctx, s.Name, ""); err == nil && order.Spec != nil {
			services[i].Spec = order.Spec
		}
	}
	return services
}
