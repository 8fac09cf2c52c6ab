package app

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"
)

// The fields of the status are checked in package api.
func TestSocketPageHasEveryRouteAndErrorCode(t *testing.T) {
	var page []byte
	for _, name := range []string{"programs/http.md", "reference/object-protocol.md", "programs/queues.md"} {
		text, err := os.ReadFile("../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		page = append(page, text...)
	}
	for path := range routesByTemplate() {
		written, action, _ := strings.Cut(path, "{")
		if _, action, found := strings.Cut(action, "/"); found {
			written = "/" + action // the tables of locks, queues and objects leave out the common part
		}
		if !regexp.MustCompile(written + `\b`).Match(page) {
			t.Errorf("add the route %s to docs/programs/http.md", path)
		}
	}
	source, err := os.ReadFile("api/api.go")
	if err != nil {
		t.Fatal(err)
	}
	codes := regexp.MustCompile(`(?m)^\tCode\w+\s+= "(\w+)"`).FindAllSubmatch(source, -1)
	if len(codes) < 10 {
		t.Errorf("only %d error codes were found", len(codes))
	}
	for _, code := range codes {
		if !bytes.Contains(page, []byte("`"+string(code[1])+"`")) {
			t.Errorf("add the error code %s to docs/programs/http.md", code[1])
		}
	}
}
