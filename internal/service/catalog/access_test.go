package catalog

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestAccessWaitsForUpgradedMembers(t *testing.T) {
	c := Catalog{
		Locks: lock.NewAgent(new(lock.State), nil, "bbbbbbbbbbbbbbbb", 1, time.Second),
		Use:   func(context.Context, int) error { return app.ErrUpgradeNeeded },
	}
	err := c.Define(t.Context(), service.Spec{Name: "pump", Units: []string{"pump.service"}, Access: "pump"})
	if !errors.Is(err, app.ErrUpgradeNeeded) {
		t.Errorf("got %v", err)
	}
}
