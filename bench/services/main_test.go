package services

import (
	"testing"

	"github.com/edgeraft/edgeraft/integration/systemd"
)

func TestMain(m *testing.M) { systemd.Main(m) }
