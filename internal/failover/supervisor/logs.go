package supervisor

import (
	"bytes"
	"context"
	"fmt"
	"strconv"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
)

const maxLogLines = 2000

// logs answers failover.TopicLogs with the last lines of the supervisor and of each resource.
func (s *supervisor) logs(ctx context.Context, _ string, request []byte) ([]byte, error) {
	lines, err := strconv.Atoi(string(request))
	if err != nil || lines < 1 || lines > maxLogLines {
		return nil, fmt.Errorf("the number of lines must be 1 to %d", maxLogLines)
	}
	sources := append([]failover.Resource{&systemd.Unit{Name: service.SupervisorUnit(s.name)}}, s.resources...)
	share := api.MaxRelayBytes/len(sources) - 1
	var parts [][]byte
	for _, source := range sources {
		text, err := source.Logs(ctx, lines)
		if err != nil {
			text = fmt.Appendln(nil, err)
		}
		parts = append(parts, text[max(len(text)-share, 0):])
	}
	return bytes.Join(parts, []byte("\n")), nil
}
