package jsonstate

import (
	"fmt"
	"reflect"
)

// maxPath is the length of the longest path in a message. The rest of a longer one is left out.
const maxPath = 200

const markCache = "or, if it is only a cache, use an unexported field with `json:\"-\"`"

// fault is what is wrong with one value of a state. Its path grows while the walk returns.
type fault struct {
	path string
	what string // with the way out
}

func faultf(format string, args ...any) *fault { return &fault{what: fmt.Sprintf(format, args...)} }

func (f *fault) Error() string { return "state" + f.path + " " + f.what }

// below returns nil for no fault.
func (f *fault) below(step string) *fault {
	if f == nil {
		return nil
	}
	f.path = fmt.Sprintf("%.*s", maxPath, step+f.path)
	return f
}

func fieldStep(f reflect.StructField) string { return "." + f.Name }
func indexStep(i int) string                 { return fmt.Sprintf("[%d]", i) }
func keyStep(key reflect.Value) string       { return fmt.Sprintf("[%.40q]", fmt.Sprint(key)) }
