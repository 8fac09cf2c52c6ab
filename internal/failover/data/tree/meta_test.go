package tree

import (
	"strings"
	"testing"
)

const sampleACL = "user::rw-\nuser:daemon:rw-\ngroup::---\nmask::rw-\nother::---\n"

func put(m Meta) []byte {
	var b Batch
	b.Add(Op{Verb: Put, Path: "0/x", Meta: m})
	return b.Bytes
}

func TestNewPropertiesLeaveTheOutline(t *testing.T) {
	plain := Meta{Kind: Dir, Mode: 0o755, Owner: "pi:pi"}
	sums := SumsOf("0/x", &Entry{Meta: plain})
	listed := map[Meta]bool{plain.Listed(): true}
	for _, m := range []Meta{
		{Kind: Dir, Mode: 0o555, Owner: "pi:pi"},
		{Kind: Dir, Mode: 0o2755, Owner: "pi:pi"},
		{Kind: Dir, Mode: 0o755, Owner: "pi:pi", Attributes: encodeAttributes(map[string]string{DefaultACL: sampleACL})},
	} {
		if got := SumsOf("0/x", &Entry{Meta: m}); got.Outline != sums.Outline || got.Owners == sums.Owners {
			t.Errorf("%+v has the sums %x, and its plain form %x", m, got, sums)
		}
		if ops, err := Decode(put(m)); err != nil || ops[0].Meta != m {
			t.Errorf("%+v arrives as %+v: %v", m, ops, err)
		}
		// The first format ends at Link.
		if d := (decoder{rest: put(m)[5:]}); d.number() <= int64(Link) {
			t.Errorf("a reader of the first format would take %+v for a plain entry", m)
		}
		if l := m.Listed(); l != l.Plain() || listed[l] {
			t.Errorf("%+v is listed as %+v", m, l)
		}
		listed[m.Listed()] = true
	}
}

func TestDecodeRefusesWhatMustNotFollow(t *testing.T) {
	with := func(kind Kind, name, value string) Meta {
		return Meta{Kind: kind, Attributes: encodeAttributes(map[string]string{name: value})}
	}
	for _, m := range []Meta{
		{Kind: File, Mode: 0o2755},
		{Kind: Dir, Mode: 0o4755},
		{Kind: File, Attributes: "\x7f"},
		with(File, "security.capability", "x"),
		with(File, dateAttribute, "1 2"),
		with(File, DefaultACL, sampleACL),
		with(File, AccessACL, "user::rw-\n"),
		with(File, "user.large", strings.Repeat("x", MaxAttributeBytes)),
	} {
		if _, err := Decode(put(m)); err == nil {
			t.Errorf("%.80v is accepted", m)
		}
	}
}

func TestModeWithoutACL(t *testing.T) {
	for acl, modes := range map[string][2]uint32{
		sampleACL: {0o660, 0o600},
		"user::rw-\nuser:bin:---\ngroup::r--\nmask::r--\nother::r--\n":  {0o644, 0o600},
		"user::rw-\ngroup::r--\ngroup:bin:rw-\nmask::rw-\nother::r--\n": {0o664, 0o644},
	} {
		m := Meta{Mode: modes[0], Attributes: encodeAttributes(map[string]string{AccessACL: acl})}
		if got := m.ModeWithoutACL(); got != modes[1] {
			t.Errorf("%q gives %o, want %o", acl, got, modes[1])
		}
	}
}

func TestDifference(t *testing.T) {
	one := Layout{Dirs: []string{"/srv/a"}}
	for want, layouts := range map[string][2]Layout{
		"this device has --data /srv/a, but the holder has 2 folders, in this order: a, b": {one, {Dirs: []string{"/x/a", "/x/b"}}},
		"this device has --data /x/a --data /x/b, but the holder has one folder":           {{Dirs: []string{"/x/a", "/x/b"}}, one},
		"this device has no --exclude, but the holder has --exclude *.log":                 {one, {Dirs: []string{"/x"}, Exclude: []string{"*.log"}}},
	} {
		if got := layouts[0].Difference(layouts[1].Shape()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
