package grants

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/access"
)

func TestNestingIsRefusedBeforeParsing(t *testing.T) {
	_, err := decode("deep", []byte(strings.Repeat("a.", 500)+"a = 1"))
	if err == nil || !strings.Contains(err.Error(), "keys, tables and lists") {
		t.Errorf("got %v", err)
	}
}

func TestErrorDoesNotRepeatTheFile(t *testing.T) {
	_, err := decode("long", []byte(strings.Repeat("a", 10_000)+" = ?"))
	if err == nil || len(err.Error()) > maxErrorLength {
		t.Errorf("got %.400v", err)
	}
}

func TestNamesStopAtTheLimit(t *testing.T) {
	s := storeWith(t, access.Grant{Name: "a"})
	for i := range maxFiles {
		_, err := s.Names()
		must(t, err)
		must(t, os.WriteFile(s.File(fmt.Sprint("b", i)), nil, 0o644))
	}
	if names, err := s.Names(); err == nil || len(names) != maxFiles {
		t.Errorf("got %d names, %v", len(names), err)
	}
}
