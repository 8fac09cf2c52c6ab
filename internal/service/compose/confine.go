package compose

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/internal/service"
)

// confine puts the containers of a resolved configuration under a service.
func confine(resolved []byte, name string) ([]byte, error) {
	var project map[string]any
	decoder := json.NewDecoder(bytes.NewReader(resolved))
	decoder.UseNumber()
	if err := decoder.Decode(&project); err != nil {
		return nil, fmt.Errorf("read the output of docker compose config: %w", err)
	}
	parts := section(project, "services")
	if len(parts) == 0 {
		return nil, errors.New("the Compose file has no services")
	}
	for key := range parts {
		part := section(parts, key)
		policy, _ := part["restart"].(string)
		labels := section(part, "labels")
		labels[labelService] = name
		labels[labelRestart] = policy
		part["restart"] = "no"
		part["cgroup_parent"] = service.Slice(name)
		delete(part, "profiles") // only the enabled ones are in the output
		if deploy, ok := part["deploy"].(map[string]any); ok {
			delete(deploy, "restart_policy")
		}
	}
	return json.MarshalIndent(project, "", "  ")
}

// section returns an object within an object, and adds it if it is absent.
func section(parent map[string]any, key string) map[string]any {
	child, ok := parent[key].(map[string]any)
	if !ok {
		child = map[string]any{}
		parent[key] = child
	}
	return child
}
