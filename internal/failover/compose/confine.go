package compose

import (
	"encoding/json"
	"errors"

	"github.com/edgeraft/edgeraft/internal/failover"
)

// labelRestartDelay has the user's deploy.restart_policy.delay.
const labelRestartDelay = "edgeraft.restart-delay"

// confine puts the containers of a resolved configuration under a service.
func confine(resolved []byte, name string) ([]byte, error) {
	project, err := decodeTree(resolved)
	if err != nil {
		return nil, err
	}
	parts := section(project, "services")
	if len(parts) == 0 {
		return nil, errors.New("the Compose file has no services")
	}
	for key := range parts {
		part := section(parts, key)
		labels := section(part, "labels")
		labels[labelService] = name
		policy, delay := restartPolicy(part)
		labels[labelRestart] = policy
		if delay != "" {
			labels[labelRestartDelay] = delay
		}
		part["restart"] = "no"
		part["cgroup_parent"] = failover.Slice(name)
		delete(part, "profiles") // only the enabled ones are in the output
		if deploy, ok := part["deploy"].(map[string]any); ok {
			delete(deploy, "restart_policy")
		}
	}
	return json.MarshalIndent(project, "", "  ")
}

// ownParents returns each cgroup_parent other than Docker's default, by the name of its part.
func (c config) ownParents() map[string]string {
	parents := map[string]string{}
	for name, p := range c.Services {
		if p.CgroupParent != "" && p.CgroupParent != "system.slice" {
			parents[name] = p.CgroupParent
		}
	}
	return parents
}

// restartPolicy returns the policy of a part as a value of `restart:`, which deploy.restart_policy overrides.
func restartPolicy(part map[string]any) (policy, delay string) {
	deploy, _ := part["deploy"].(map[string]any)
	settings, ok := deploy["restart_policy"].(map[string]any)
	if !ok {
		policy, _ = part["restart"].(string)
		return policy, ""
	}
	delay, _ = settings["delay"].(string)
	switch settings["condition"] {
	case "none", "no":
		return "no", delay
	case "on-failure":
		return "on-failure", delay
	}
	return "always", delay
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
