package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// maxReprintMiB allows for a Compose that prints a stored configuration at greater length.
const maxReprintMiB = 2 * maxAcceptedBytes >> 20

// createHostPath is left out if it is false by Compose 2, and if it is true by Compose 5.
const createHostPath = "create_host_path"

// Same reports whether two results of Resolve mean the same, whichever versions of Compose have printed them.
// A text that Compose cannot read is like no other.
func Same(ctx context.Context, a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	a, b, err := meanings(ctx, a, b)
	return err == nil && bytes.Equal(a, b)
}

// meanings returns two configurations in one spelling. The installed Compose provides it, so edgeraft need not know
// the spellings of future versions.
func meanings(ctx context.Context, a, b []byte) (first, second []byte, err error) {
	if first, err = meaning(ctx, a); err != nil {
		return nil, nil, err
	}
	second, err = meaning(ctx, b)
	return first, second, err
}

func meaning(ctx context.Context, text []byte) ([]byte, error) {
	project, err := reprint(ctx, text)
	if err != nil {
		return nil, err
	}
	dropUnprinted(project)
	return json.Marshal(project)
}

// dropUnprinted removes what some versions of Compose do not print, so that no later one can restore it.
func dropUnprinted(project map[string]any) {
	maps.DeleteFunc(project, func(key string, _ any) bool { return isExtension(key) })
	for _, bind := range binds(project) {
		delete(bind, createHostPath)
	}
	for _, variables := range objectsAt(project, "services", "*", "environment") {
		maps.DeleteFunc(variables, func(_ string, value any) bool { return value == nil })
	}
	for _, part := range objectsAt(project, "services", "*") {
		section(part, "environment") // none is the same as an empty one
	}
	for _, network := range objectsAt(project, "networks", "*") {
		if enabled, _ := network["enable_ipv6"].(bool); !enabled {
			delete(network, "enable_ipv6")
		}
	}
}

// reprint returns a configuration as the installed Compose understands it.
func reprint(ctx context.Context, text []byte) (map[string]any, error) {
	with := command.With{Dir: "/", Stdin: text, Env: []string{nameVariable + "="}, Limits: command.Limits{
		MemoryMiB: maxComposeMiB, Processor: maxResolveProcessor, Time: maxResolveTime, OutputMiB: maxReprintMiB,
	}}
	printed, _, err := with.Run(ctx, "docker", "compose", "--file", "-", "--env-file", "/dev/null", "config", "--format", "json")
	if err != nil {
		return nil, failover.QuotedError{Failure: "Compose cannot read a resolved configuration", Quote: err.Error()}
	}
	return decodeTree(printed)
}

func binds(project map[string]any) []map[string]any {
	return objectsAt(project, "services", "*", "volumes", "bind")
}

// spellOut turns the output of the installed Compose into an input that means the same to each version.
func spellOut(ctx context.Context, printed []byte) ([]byte, error) {
	project, err := decodeTree(printed)
	if err != nil {
		return nil, err
	}
	mendMisprints(project)
	if open := slices.DeleteFunc(binds(project), statesHostPath); len(open) > 0 {
		omitted, err := omittedHostPath(ctx)
		if err != nil {
			return nil, err
		}
		for _, bind := range open {
			bind[createHostPath] = omitted
		}
	}
	return json.Marshal(project)
}

func statesHostPath(bind map[string]any) bool { return bind[createHostPath] != nil }

// omittedHostPath returns the value of createHostPath that the installed Compose leaves out. Its version would not
// tell: Debian builds it with another library, and conda-forge calls it "dev".
func omittedHostPath(ctx context.Context) (bool, error) {
	const creating = `{"name": "probe", "services": {"probe": {"image": "probe", "volumes": ["/probe:/probe"]}}}`
	project, err := reprint(ctx, []byte(creating))
	if err != nil {
		return false, fmt.Errorf("ask Compose how it prints a bind mount: %w", err)
	}
	return !slices.ContainsFunc(binds(project), statesHostPath), nil
}

// mendMisprints corrects what Compose prints and then refuses to read: capital letters in blkio_config, and a
// ulimit without its zeros.
func mendMisprints(project map[string]any) {
	for _, limit := range objectsAt(project, "services", "*", "blkio_config", "*") {
		for key, value := range maps.Clone(limit) {
			delete(limit, key)
			limit[strings.ToLower(key)] = value
		}
	}
	for _, limit := range objectsAt(project, "services", "*", "ulimits", "*") {
		for _, key := range []string{"soft", "hard"} {
			if limit[key] == nil {
				limit[key] = 0
			}
		}
	}
}
