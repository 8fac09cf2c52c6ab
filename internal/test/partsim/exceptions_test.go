package partsim

import (
	"os"
	"strings"
	"testing"
)

func TestManualPrintsEachException(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/service-rules.md")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(string(page)), " ")
	for _, e := range Exceptions {
		if item := "- **" + e.Name + ".** " + e.Text; !strings.Contains(text, item) {
			t.Errorf("service-rules.md lacks: %s", item)
		}
	}
}
