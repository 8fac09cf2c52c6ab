package tree

import (
	"os"
	"testing"
	"time"
)

func TestFilesOfAPeriodDoNotFillAFolder(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/stock", nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := Open(Layout{Dirs: []string{dir}})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	at := func(seconds time.Duration) time.Time { return madeAt(dir + "/stock").Add(seconds * time.Second) }
	for name, c := range map[string]struct {
		start  time.Time
		seeded Period
		want   bool
	}{
		"made after the start":   {at(-1), Period{}, false},
		"made before the period": {at(3), Period{at(1), at(2)}, true},
		"made in the period":     {at(3), Period{at(-1), at(1)}, false},
		"made after the period":  {at(3), Period{at(-2), at(-1)}, true},
	} {
		if got, err := f.FilledBefore(t.Context(), "0", c.start, c.seeded); err != nil || got != c.want {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}
