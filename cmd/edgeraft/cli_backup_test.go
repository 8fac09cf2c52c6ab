package main

import (
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/backup"
)

func TestRestoreAsksBeforeItRemovesJobs(t *testing.T) {
	var out strings.Builder
	inv := &invocation{stderr: &out}
	status := api.Status{Cluster: api.Cluster{ID: "c"}, Queues: []api.Queue{{Name: "water", Waiting: 3}}}
	if err := inv.agreeToRestore(t.Context(), status, backup.Header{}, false); err == nil {
		t.Error("it has not asked")
	}
	if !strings.Contains(out.String(), "water") {
		t.Errorf("the queue is not named: %s", &out)
	}
}
