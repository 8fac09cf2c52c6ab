// Package fspath compares paths as text. It follows no link, and does not resolve "..".
package fspath

import (
	"slices"
	"strings"
)

// Within reports whether path is folder, or lies below it. The folder may end in a slash.
func Within(path, folder string) bool {
	rest, found := strings.CutPrefix(path, strings.TrimSuffix(folder, "/"))
	return found && (rest == "" || rest[0] == '/')
}

// WithinAny reports whether path is within one of the folders.
func WithinAny(path string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(folder string) bool { return Within(path, folder) })
}

// Overlap reports whether one of two paths is within the other.
func Overlap(a, b string) bool { return Within(a, b) || Within(b, a) }
