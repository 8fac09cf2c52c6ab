package client

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestTxnRefusesAKeyThatIsNotUTF8(t *testing.T) {
	c := New(filepath.Join(t.TempDir(), "socket"))
	_, err := c.Txn(t.Context(), api.Txn{Then: []api.Operation{{Op: "delete", Key: "s/\xff"}}})
	if err == nil || !strings.Contains(err.Error(), "invalid UTF-8") {
		t.Errorf("the key was not refused: %v", err)
	}
}
