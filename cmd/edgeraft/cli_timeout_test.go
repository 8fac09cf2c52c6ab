package main

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestCommandsTellTheAgentTheirTimeout(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]time.Duration{
		"put a b":                   defaultTimeout,
		"put a b --timeout 1h":      time.Hour,
		"get a --timeout 1h":        time.Hour,
		"backup - --timeout 1h":     time.Hour,
		"data use a b --timeout 1h": time.Hour,
		"data use a b":              0, // its default is for the work on the data
		"data list a --timeout 1h":  0, // it turns to this device without a quorum
		"put a b --timeout 9s":      9 * time.Second,
	} {
		told := make(chan string, 1)
		agent := serveFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/status" {
				_, _ = w.Write([]byte(`{"node":{"applied":1}}`))
				return
			}
			select {
			case told <- r.Header.Get("Edgeraft-Timeout"):
			default:
			}
			http.Error(w, `{"error":{"code":"removed"}}`, http.StatusServiceUnavailable)
		})
		out := agent.run(t, "", strings.Fields(line)...)
		if len(told) == 0 {
			t.Errorf("%s made no call: %+v", line, out)
			continue
		}
		got, _ := api.ParseDuration(<-told) // 0 without the header
		if got > want || got < want/2 {
			t.Errorf("%s told the agent %v, want nearly %v", line, got, want)
		}
	}
}

func TestChangesOfMembersWaitForALeader(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"members transfer", "members demote attic"} {
		var elected atomic.Bool
		agent := serveFake(t, "", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/kv" { // a read returns when there is a leader
				elected.Store(true)
			}
			if r.Method == http.MethodPost && !elected.Load() {
				http.Error(w, `{"error":{"code":"no_leader"}}`, http.StatusServiceUnavailable)
				return
			}
			_, _ = w.Write([]byte(`{"members":[{"id":"aaaaaaaaaaaaaaaa","name":"attic","role":"voter"}]}`))
		})
		if out := agent.run(t, "", strings.Fields(line)...); out.code != exitDone {
			t.Errorf("%s: %+v", line, out)
		}
	}
}
