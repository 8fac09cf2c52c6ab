package envelope

import "testing"

// A since from before the restore may be an index of the other cluster, which may have applied and forgotten the key.
func TestForeignRestoreRefusesAKeyThatItsSourceForgot(t *testing.T) {
	limits := Limits{Keys: 2}
	here := newPromiser(t, limits)
	there := newPromiser(t, limits)
	since := there.last.Index
	for _, key := range []string{"forgotten", "second", "third"} {
		there.use(key, there.last.Index)
	}
	if there.app.Knows("forgotten") {
		t.Fatal("the full table has kept its oldest key")
	}
	restore := here.apply(here.stage(there))
	if restore.Status != Applied {
		t.Fatalf("the restore: %+v", restore)
	}
	if r := here.use("forgotten", since); r.Status != KeyForgotten {
		t.Errorf("the repetition of a command that the backup contains: %+v, want KeyForgotten", r)
	}
	if r := here.use("new", restore.Index); r.Status != Applied {
		t.Errorf("a key that is first used after the restore: %+v", r)
	}
}
