package agent_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// socketOfOne returns a client of a new cluster with one device.
func socketOfOne(t *testing.T) *client.Client {
	t.Helper()
	settings := map[string]string{"udp.listen": "127.0.0.1:0", "discovery": "off"}
	return start(t, agent.Config{Dir: testenv.ShortDir(t), Devices: 1, Settings: settings}).Client()
}

func openNotes(t *testing.T, c *client.Client, app replicated.App) *replicated.Object {
	t.Helper()
	o, err := replicated.Open(t.Context(), c, "notes", app, replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

func notesOf(t *testing.T, o *replicated.Object, n *notes) (list []string) {
	t.Helper()
	if err := o.Read(t.Context(), func() { list = slices.Clone(n.list) }); err != nil {
		t.Fatal(err)
	}
	return list
}

func TestAppBesideTheAgentGetsItsStateBack(t *testing.T) {
	c := socketOfOne(t)
	var writers sync.WaitGroup
	var results [2][]string
	for i := range results {
		o := openNotes(t, c, &notes{})
		writers.Go(func() {
			for range 30 { // the checkpoints grow beyond one log entry
				result, err := o.Propose(t.Context(), bytes.Repeat([]byte{'a' + byte(i)}, 5000))
				if err != nil {
					t.Error(err)
				}
				results[i] = append(results[i], string(result))
			}
		})
	}
	writers.Wait()
	fresh := &notes{}
	list := notesOf(t, openNotes(t, c, fresh), fresh)
	for place, note := range list {
		if !slices.Contains(results[note[0]-'a'], fmt.Sprint(place+1)) {
			t.Errorf("the sender of note %d did not get that result", place+1)
		}
	}
	shown, err := c.Object(t.Context(), "notes")
	if err != nil || len(list) != 60 || shown.CheckpointBytes <= 64<<10 || len(shown.Differing) > 0 {
		t.Errorf("%d notes, %+v, %v", len(list), shown, err)
	}
}

func TestAppBesideTheAgentChangesItsVersionAndIsRestored(t *testing.T) {
	c := socketOfOne(t)
	old := openNotes(t, c, &notes{})
	if _, err := old.Propose(t.Context(), []byte("one")); err != nil {
		t.Fatal(err)
	}
	saved, size, err := c.Backup(t.Context(), client.BackupOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer saved.Close() // it is so small that it waits in the socket
	n := &notes{}
	o := openNotes(t, c, agent.Versions(n, func(e raft.Entry) []byte {
		e.Data = bytes.ToUpper(e.Data)
		return n.Apply(e)
	}))
	if err := old.Wait(t.Context()); !errors.Is(err, replicated.ErrOutdated) {
		t.Errorf("the old program: %v", err)
	}
	if _, err := replicated.Open(t.Context(), c, "notes", agent.Versions(&notes{}, nil), replicated.Options{Encoding: "other"}); client.Code(err) != api.CodeConflict {
		t.Errorf("another program with the same name: %v", err)
	}
	expect := func(command, want string) {
		t.Helper()
		_, err := o.Propose(t.Context(), []byte(command))
		if got := strings.Join(notesOf(t, o, n), " "); err != nil || got != want {
			t.Errorf("%q, %v; want %q", got, err, want)
		}
	}
	expect("two", "one TWO")
	if _, err := c.Restore(t.Context(), saved, size); err != nil {
		t.Fatal(err)
	}
	expect("three", "one THREE")
	if err := c.DeleteObject(t.Context(), "notes"); err != nil {
		t.Fatal(err)
	}
	if err := o.Wait(t.Context()); client.Code(err) != api.CodeNotFound {
		t.Errorf("after a delete: %v", err)
	}
}
