package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// MissingParts returns the parts that have no container.
func (p *Project) MissingParts(ctx context.Context) ([]string, error) {
	all, err := p.containers(ctx)
	return slices.DeleteFunc(p.Parts(), func(name string) bool {
		return slices.ContainsFunc(all, func(c container) bool { return c.Labels[labelPart] == name })
	}), err
}

// Without is Reread for files that only leave out some of these parts. That needs no consent, because root then runs
// less than it has accepted.
func (p *Project) Without(ctx context.Context, missing []string) (next *Project, resolved []byte, err error) {
	stored, err := smallfile.Read(failover.ComposeFile(p.spec.Name), maxAcceptedBytes)
	if err != nil {
		return nil, nil, err
	}
	if next, resolved, err = p.reread(ctx); err != nil {
		return nil, nil, err
	}
	before, after, err := meanings(ctx, stored, resolved)
	if err != nil {
		return nil, nil, err
	}
	if err := checkOnlyLacks(before, after, missing); err != nil {
		return nil, nil, err
	}
	return next, resolved, nil
}

// checkOnlyLacks compares two resolved configurations. Networks, volumes and dependencies may go with a part.
func checkOnlyLacks(before, after []byte, missing []string) error {
	var old, now map[string]any
	if err := errors.Join(json.Unmarshal(before, &old), json.Unmarshal(after, &now)); err != nil {
		return err
	}
	oldParts := section(old, "services")
	parts := section(now, "services")
	if len(parts) >= len(oldParts) {
		return errors.New("no part was left out")
	}
	for name := range oldParts {
		delete(section(oldParts, name), "depends_on")
		if _, stays := parts[name]; stays {
			delete(section(parts, name), "depends_on")
		} else if !slices.Contains(missing, name) {
			return fmt.Errorf("%s still has a container", name)
		}
	}
	for key, value := range now {
		if entries, isSection := value.(map[string]any); isSection {
			maps.DeleteFunc(section(old, key), func(name string, _ any) bool { return entries[name] == nil })
		}
		if !reflect.DeepEqual(value, old[key]) {
			return fmt.Errorf("%s has changed", key)
		}
	}
	return nil
}
