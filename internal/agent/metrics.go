package agent

import (
	"context"
	"fmt"
	"net"
)

// serveMetrics serves the setting metrics.listen.
func (a *agent) serveMetrics(ctx context.Context) error {
	if a.cfg.MetricsListen == "" {
		return nil
	}
	l, err := net.Listen("tcp", a.cfg.MetricsListen)
	if err != nil {
		return fmt.Errorf("metrics.listen: %w", err)
	}
	return a.socket.ServeScrapes(ctx, l)
}
