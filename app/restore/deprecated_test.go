package restore

import (
	"testing"

	"github.com/edgeraft/edgeraft/app/envelope"
)

func TestDescribeKnowsOnlyRestores(t *testing.T) {
	if text, ok := Describe(envelope.RestorePlan{ID: ID{1}, Size: 1}.Begin()); !ok || text == "" {
		t.Errorf("the start of a restore: %q, %v", text, ok)
	}
	command, err := envelope.Command("", 0, []byte("other"))
	if text, ok := Describe(command); err != nil || ok {
		t.Errorf("another command: %q, %v, %v", text, ok, err)
	}
}
