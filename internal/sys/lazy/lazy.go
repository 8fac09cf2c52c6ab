// Package lazy puts off work that would otherwise cost each process memory at its start. Every service has
// two processes of this program, and one of them, the guard, never collects its garbage.
package lazy

import (
	"regexp"
	"sync"
)

// Regexp is regexp.MustCompile at the first use.
func Regexp(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
