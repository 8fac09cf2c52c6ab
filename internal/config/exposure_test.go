package config

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestWhoMayReadAPassword(t *testing.T) {
	const admins, users = 990, 100
	for name, c := range map[string]struct {
		readers  readers
		adminGID int
		cure     string
	}{
		"the owner alone":     {readers{0o600, users}, admins, ""},
		"the package's file":  {readers{0o640, admins}, admins, ""},
		"root's group":        {readers{0o640, 0}, noGroup, ""},
		"another group":       {readers{0o640, users}, admins, "sudo chgrp edgeraft '/a b' && sudo chmod 640 '/a b'"},
		"all users":           {readers{0o644, admins}, admins, "sudo chmod 640"},
		"without the package": {readers{0o604, 0}, noGroup, "chmod 600 '/a b'"},
	} {
		err := c.readers.checkPrivate("/a b", c.adminGID)
		if (err == nil) != (c.cure == "") || !strings.Contains(fmt.Sprint(err), c.cure) {
			t.Errorf("%s: %v, want %q", name, err, c.cure)
		}
	}
}

func TestAPasswordInAnOpenFileIsRefused(t *testing.T) {
	for text, refused := range map[string]bool{
		"home_assistant = 'mqtt://u:secret@h'": true,
		"bridge.broker = 'mqtt://u:secret@h'":  true,
		"home_assistant = 'mqtt://u@h'":        false,
		"bridge.broker = 'mqtt://h'":           false,
	} {
		from := userWith(t, text)
		from.Host.Env["EDGERAFT_HOME_ASSISTANT"] = "mqtt://u:other@h" // it does not take the password out of the file
		running := comparerOf(t, from)
		running.Compare()
		if err := os.Chmod(from.Path(), 0o644); err != nil {
			t.Fatal(err)
		}
		_, _, err := Load(from)
		for _, said := range []string{fmt.Sprint(err), running.Compare().Problem} {
			if strings.Contains(said, "chmod") != refused || strings.Contains(said, "secret") {
				t.Errorf("%s: %q", text, said)
			}
		}
	}
}

func TestAClientNeedNotReadTheFile(t *testing.T) {
	for name, c := range map[string]struct {
		from   Source
		socket string // "": refused
	}{
		"the package's file":         {Source{}, "/run/edgeraft/edgeraft.sock"},
		"a named file":               {Source{File: "/other.toml"}, ""},
		"a named file, and a socket": {Source{File: "/other.toml", Flags: map[string]string{"socket": "/limited"}}, "/limited"},
	} {
		c.from.Host = Host{Root: true, Name: "pi"}
		got, _, err := c.from.loadForClient(file{err: fs.ErrPermission})
		if (err != nil) != (c.socket == "") || (err == nil && got.Socket != c.socket) {
			t.Errorf("%s: %q, %v", name, got.Socket, err)
		}
	}
}
