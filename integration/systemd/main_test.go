package systemd

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

func TestMain(m *testing.M) {
	if testenv.LongPackage() {
		Main(m)
	}
}
