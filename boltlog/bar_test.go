package boltlog

import "testing"

func TestBarOnlyRises(t *testing.T) {
	dir := t.TempDir()
	l, first := open(t, dir)
	for _, step := range []struct{ raise, want Bar }{
		{FromRelease06, FromRelease06},
		{FromRelease07, FromRelease07},
		{FromRelease06, FromRelease07},
		{FromRelease08, FromRelease08},
		{FromRelease07, FromRelease08},
	} {
		if err := l.RaiseBar(step.raise); err != nil {
			t.Fatal(err)
		}
		if known, err := readIdentity(dir); err != nil || known.bar != step.want || known.ID != first.Identity.ID {
			t.Errorf("after the bar %d: %+v, %v", step.raise, known, err)
		}
	}
	if err := l.RaiseBar(FromRelease08 + 1); err == nil {
		t.Error("this release has barred itself")
	}
	open(t, copyDir(t, dir))
}
