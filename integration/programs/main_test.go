package programs

import (
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
)

func TestMain(m *testing.M) {
	harness.Main(m, map[string]func([]string) error{roleQueueWorkers: runQueueWorkers})
}
