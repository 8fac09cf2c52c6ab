package systemd

import (
	"log"
	"os"
	"sync"
	"testing"
)

// built has the packages that the tests share, one for each version.
var built struct {
	sync.Mutex
	dir string
}

func TestMain(m *testing.M) {
	var err error
	if built.dir, err = os.MkdirTemp("", "edgeraft-packages"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(built.dir)
	m.Run()
}
