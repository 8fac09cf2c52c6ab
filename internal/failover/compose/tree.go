package compose

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// decodeTree reads a whole configuration, and keeps large numbers exact.
func decodeTree(text []byte) (project map[string]any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&project); err != nil {
		return nil, fmt.Errorf("read the output of docker compose config: %w", err)
	}
	return project, nil
}

// objectsOf returns an object, or the objects of a list.
func objectsOf(value any) (all []map[string]any) {
	switch value := value.(type) {
	case map[string]any:
		all = append(all, value)
	case []any:
		for _, item := range value {
			all = append(all, objectsOf(item)...)
		}
	}
	return all
}

// objectsAt returns the objects at the end of a path, in which "*" matches each key.
func objectsAt(value any, path ...string) (all []map[string]any) {
	if len(path) == 0 {
		return objectsOf(value)
	}
	for _, fields := range objectsOf(value) {
		for key, child := range fields {
			if path[0] == "*" || path[0] == key {
				all = append(all, objectsAt(child, path[1:]...)...)
			}
		}
	}
	return all
}
