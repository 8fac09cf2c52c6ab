package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/generated"
)

func TestGeneratedFindings(t *testing.T) {
	page := "\n## All findings\n\n" + pageTable(t, online) +
		"\n## When the agent does not answer\n\n" +
		"`edgeraft why` and `edgeraft doctor` work without the agent, and report these findings:\n\n" + pageTable(t, offline)
	generated.RestOfPage(t, "../../../docs/reference/findings.md", page)
}

// pageTable lists findings in the order of their codes.
func pageTable(t *testing.T, entries []entry) string {
	t.Helper()
	table := "| code | level | meaning |\n| --- | --- | --- |\n"
	byCode := func(a, b entry) int { return cmp.Compare(a.code, b.code) }
	for _, e := range slices.SortedFunc(slices.Values(entries), byCode) {
		if e.meaning == "" {
			t.Errorf("the finding %s has no meaning", e.code)
		}
		table += fmt.Sprintf("| `%s` | %s | %s |\n", e.code, e.level, strings.ReplaceAll(e.meaning, "](docs/", "](../"))
	}
	return table
}
