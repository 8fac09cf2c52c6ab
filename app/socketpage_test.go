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
	read := func(name string) []byte {
		text, err := os.ReadFile("../docs/reference/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	routePages := append(read("routes.md"), read("object-rules.md")...)
	errorPage := read("limits.md")
	for path := range routesByTemplate() {
		written, action, _ := strings.Cut(path, "{")
		if _, action, found := strings.Cut(action, "/"); found {
			written = "/" + action // the tables of locks, queues and objects leave out the common part
		}
		if !regexp.MustCompile(written + `\b`).Match(routePages) {
			t.Errorf("add the route %s to docs/reference/routes.md", path)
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
		if !bytes.Contains(errorPage, []byte("`"+string(code[1])+"`")) {
			t.Errorf("add the error code %s to docs/reference/limits.md", code[1])
		}
	}
}
