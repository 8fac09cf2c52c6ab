package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Key is a key of a configuration that is not known to be fenced.
type Key struct {
	Path string // such as services.app.pre_start; --accept takes it
	objection
}

// Keys is a list of such keys.
type Keys []Key

// Unfenced returns the keys of the project that are not known to be fenced, and that are not among the accepted names.
func (p *Project) Unfenced(meant []string) Keys {
	return slices.DeleteFunc(slices.Clone(p.config.unfenced), func(k Key) bool { return !k.final && slices.Contains(meant, k.Path) })
}

// NotIn returns the keys that an earlier version of the project does not have.
func (all Keys) NotIn(before *Project) Keys {
	return slices.DeleteFunc(slices.Clone(all), func(k Key) bool { return slices.Contains(before.config.unfenced, k) })
}

// Reasons names each key with its reason.
func (all Keys) Reasons() string {
	var texts []string
	for _, k := range all {
		texts = append(texts, "the key "+format.Word(k.Path)+" "+k.reason)
	}
	return strings.Join(texts, "; ")
}

// Flags returns the options of `service add` that accept the keys.
func (all Keys) Flags() string {
	var words []string
	for _, k := range all {
		if !k.final {
			words = append(words, "--accept", k.Path)
		}
	}
	return format.Words(words)
}

// Refusal returns a KeysError, or nil if there are no keys.
func (all Keys) Refusal() error {
	if len(all) == 0 {
		return nil
	}
	return KeysError{all}
}

// KeysError refuses a configuration for its keys.
type KeysError struct{ Keys Keys }

func (e KeysError) Error() string {
	text := e.Keys.Reasons()
	for _, k := range e.Keys {
		if k.final {
			text += fmt.Sprintf(". Move what needs %s into a project without failover", format.Word(k.Path))
		}
	}
	if flags := e.Keys.Flags(); flags != "" {
		text += ". If it may run on two devices at once, add: " + flags
	}
	return text
}

// collect adds the keys below a value of the configuration. place is its row in fencedKeys, and path has the user's names.
func (all *Keys) collect(value any, place, path string) {
	known := strings.Fields(fencedKeys[place])
	if len(known) == 0 {
		return
	}
	for _, fields := range objectsOf(value) {
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			switch {
			case known[0] == "*":
				all.collect(fields[key], dotted(place, "*"), dotted(path, key))
			case slices.Contains(known, key):
				all.collect(fields[key], dotted(place, key), dotted(path, key))
			case isExtension(key):
			default:
				all.add(dotted(path, key), cmp.Or(unfencedKeys[dotted(place, key)], unknownKey), fields[key])
			}
		}
	}
}

// add passes over an empty key, because Compose prints some that no file has, such as `"placement": {}`.
func (all *Keys) add(path string, why objection, value any) {
	fields, isObject := value.(map[string]any)
	emptyObject := isObject && len(fields) == 0
	if value == nil || emptyObject {
		return
	}
	if k := (Key{path, why}); !slices.Contains(*all, k) { // the items of a list share their path
		*all = append(*all, k)
	}
}

func isExtension(key string) bool { return strings.HasPrefix(key, "x-") }

func dotted(parent, key string) string { return strings.TrimPrefix(parent+"."+key, ".") }
