package failover

import (
	"testing"

	"github.com/edgeraft/edgeraft/integration/harness"
)

func TestMain(m *testing.M) {
	harness.Main(m, nil)
}
