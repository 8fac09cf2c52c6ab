package store

// This file belongs into package store of release 0.7. It has that release open two scenes of format 2, and
// stops its conversion at three stages. In a checkout of the release, with this file in place, type:
//
//	go test -run TestWriteConversions . -args -conversions /tmp/scenes && tar -czf histories.tar.gz -C /tmp/scenes .

import (
	"context"
	"flag"
	"os"
	"path/filepath"
	"testing"
)

var conversions = flag.String("conversions", "", "the directory for the scenes")

// untilConverted ends as soon as one state has the new format.
type untilConverted struct {
	context.Context
	dir string
}

func (c untilConverted) Err() error {
	if states, _ := filepath.Glob(c.dir + "/history/*.state"); len(states) > 0 {
		return context.Canceled
	}
	return nil
}

func TestWriteConversions(t *testing.T) {
	for _, name := range []string{"standby", "holder"} {
		for _, stage := range []string{"waiting", "begun", "finished"} {
			dir := filepath.Join(*conversions, name+"-"+stage)
			check(t, os.MkdirAll(dir, 0o755))
			sc := unpackScene(t, "96b4109", name, dir)
			sc.visit(t, func(t *testing.T, s *Store) {
				switch stage {
				case "begun":
					if err := s.states.Maintain(untilConverted{t.Context(), sc.config.Dir}); err == nil {
						t.Fatal("the conversion was not interrupted")
					}
				case "finished":
					sc.maintain(t, s)
				}
				if s.states.Migrating() == (stage == "finished") {
					t.Fatalf("%s has not reached its stage", dir)
				}
			})
		}
	}
}
