package archtest

import (
	"strings"
	"testing"
)

func TestHouse(t *testing.T) {
	sources, err := load()
	if err != nil {
		t.Fatal(err)
	}
	if len(sources) < 20 {
		t.Fatalf("only %d files were found below %s", len(sources), root)
	}
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			for _, complaint := range r.check(sources) {
				t.Error(complaint)
			}
		})
	}
}

// TestRulesComplain gives every rule good and bad source text. A rule that never complains would
// check nothing.
func TestRulesComplain(t *testing.T) {
	for _, c := range []struct {
		rule string
		file string // with its directory
		text string
		want string // part of the only complaint; "": no complaint
	}{
		{"imports", "newroom/a.go", "package newroom", "package newroom is in no layer"},
		{"imports", "app/client/a.go", `package client; import "` + module + `/internal/service"`, "may not import"},
		{"imports", "app/client/a.go", `package client; import "` + module + `/app/api"`, ""},
		{"imports", "boltlog/a.go", `package boltlog; import "` + module + `/udpcomms"`, "may not import"},
		{"imports", "udpcomms/a.go", `package udpcomms; import "` + module + `/raft/server"`, "may not import"},
		{"imports", "udpcomms/a_test.go", `package udpcomms; import "` + module + `/raft/server"`, ""},
		{"imports", "internal/agent/a.go", `package agent; import "` + module + `/raft/server"`, ""},
		{"imports", "mqttcomms/a.go", `package mqttcomms; import "` + module + `/udpcomms"`, "may not import"},
		{"imports", "comms/a.go", `package comms; import "` + module + `/mqttcomms"`, "may not import"},
		{"imports", "raft/a.go", `package raft; import "time"`, "may not import time"},
		{"imports", "raft/a.go", `package raft; import "sync/atomic"`, "may not import sync/atomic"},
		{"imports", "raft/a.go", `package raft; import "log/slog"`, "may not import log/slog"},
		{"imports", "raft/a.go", `package raft; import "math/rand/v2"`, "may not import math/rand/v2"},
		{"imports", "raft/a.go", `package raft; import "go.etcd.io/bbolt"`, "is pure"},
		{"imports", "internal/failover/lease/a.go", `package lease; import "time"`, "is pure"},
		{"imports", "boltlog/a.go", `package boltlog; import "` + module + `/raft/rafttest"`, "no lower layer"},
		{"imports", "raft/a.go", `package raft; import "slices"`, ""},
		{"imports", "raft/a_test.go", `package raft; import "time"`, ""},

		{"the agent does without failover", "internal/agent/a.go", `package agent; import "` + module + `/internal/failover/vip"`, "may not import"},
		{"the agent does without failover", "internal/monitor/health/a.go", `package health; import "` + module + `/internal/failover"`, "may not import"},
		{"the agent does without failover", "internal/monitor/doctor/a.go", `package doctor; import "` + module + `/internal/failover"`, ""},

		{"one reader of TOML", "app/a.go", `package app; import "github.com/BurntSushi/toml"`, "import internal/sys/toml"},
		{"one reader of TOML", "app/a.go", `package app; import "` + module + `/internal/sys/toml"`, ""},

		{"core is pure", "raft/a.go", "package raft\nfunc f() { go f() }", "a goroutine"},
		{"core is pure", "raft/a.go", "package raft\nvar f float32", "floating point"},
		{"core is pure", "raft/a.go", "package raft\nvar f = 0.5", "floating point"},
		{"core is pure", "raft/a.go", "package raft\nvar f = 1 // go 0.5", ""},
		{"core is pure", "raft/a_test.go", "package raft\nvar f = 0.5", ""},
		{"core is pure", "raft/server/a.go", "package server\nfunc f() { go f() }", ""},

		{"reconcile is pure", reconcileDir + "/a.go", `package reconcile; import "time"; var d = time.Since(t)`, "may not call time.Since"},
		{"reconcile is pure", reconcileDir + "/a.go", `package reconcile; import "time"; var d = time.Duration(n).Seconds()`, ""},
		{"reconcile is pure", reconcileDir + "/a.go", `package reconcile; import "math/rand/v2"; var n = rand.Int()`, "may not call rand.Int"},
		{"reconcile is pure", reconcileDir + "/a.go", `package reconcile; import f "` + module + `/internal/failover"; var a, _ = f.LoadAccepted(n)`, "may not call f.Load"},
		{"reconcile is pure", reconcileDir + "/a.go", "package reconcile\nfunc f() { go f() }", "a goroutine"},
		{"origin is pure", originDir + "/a.go", `package origin; import "time"; var t = time.Now()`, "may not call time.Now"},
		{"origin is pure", originDir + "/a.go", `package origin; import "` + module + `/internal/failover/data/tree"; var f, _ = tree.Open(l)`, "may not call tree.Open"},
		{"origin owns the state", storeDir + "/a.go", "package store\nfunc f() { s.state.Folders[0].Inode = 1 }", "add a transition"},
		{"origin owns the state", storeDir + "/a.go", "package store\nvar d = &s.state.Edit", "add a transition"},
		{"origin owns the state", storeDir + "/a.go", "package store\nfunc f() { state.Reason = s.state.Reason }", ""},

		{"package comments", "app/a.go", "package app", `no comment that begins with "Package app "`},
		{"package comments", "app/a.go", "// Package other is misnamed.\npackage app", `"Package app "`},
		{"package comments", "app/a.go", "// Package app is.\n\npackage app", `"Package app "`},
		{"package comments", "app/a.go", "// Package app is.\npackage app", ""},
		{"package comments", "cmd/edgeraft/a.go", "package main", "no comment"},
		{"package comments", "cmd/edgeraft/a.go", "// Edgeraft is.\npackage main", ""},

		{"nothing left for later", "app/a.go", "package app\n// TO" + "DO: more", "do it"},
		{"nothing left for later", "app/a.go", "package app\nvar x = 1 /* FIX" + "ME */", "do it"},
		{"nothing left for later", "app/a.go", "package app\nvar x = \"TO" + "DO\" // todo list", ""},
	} {
		dir, name := c.file[:strings.LastIndex(c.file, "/")], c.file[strings.LastIndex(c.file, "/")+1:]
		s, err := newSource(dir, name, []byte(c.text))
		if err != nil {
			t.Errorf("%s: %v", c.file, err)
			continue
		}
		got := named(t, c.rule).check([]source{s})
		switch {
		case c.want == "" && len(got) > 0:
			t.Errorf("%s complains about %s %.60q: %q", c.rule, c.file, c.text, got)
		case c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)):
			t.Errorf("%s says about %s %.60q: %q, want %q", c.rule, c.file, c.text, got, c.want)
		}
	}
}

func named(t *testing.T, name string) rule {
	for _, r := range rules {
		if r.name == name {
			return r
		}
	}
	t.Fatalf("no rule %q", name)
	return rule{}
}
