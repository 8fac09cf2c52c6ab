package install

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// profileTimeout limits the question to one device, which may be dead.
const profileTimeout = 5 * time.Second

// lookAtExternals refuses a project whose external networks or volumes are missing, and notes those that differ.
func (d *Device) lookAtExternals(ctx context.Context, draft *draft) error {
	if draft.Spec.Compose == "" {
		return nil
	}
	project, err := compose.New(draft.Spec, draft.resolved)
	if err != nil {
		return err
	}
	externals, err := project.Externals(ctx)
	if err != nil || len(externals) == 0 {
		return err
	}
	holder := d.askForProfile(ctx, draft)
	var missing []string
	for _, e := range externals {
		if e.Missing {
			missing = append(missing, fmt.Sprintf("the external %s %s is missing; %s", e.Kind, e.Name, cureOfExternal(e, holder, project.Name())))
		} else if differences := holder.CompareObject(e.Object).Without(draft.Spec.Meant); len(differences) > 0 {
			draft.note("%s. If that is meant, add --accept %s. Otherwise, %s.", differences.Summary(), format.Word(differences[0].Subject), cureOfExternal(e, holder, project.Name()))
		}
	}
	if len(missing) > 0 {
		return errors.New(strings.Join(missing, "; "))
	}
	return nil
}

// askForProfile returns the profile of the device on which the service runs or has last run, or an empty one.
func (d *Device) askForProfile(ctx context.Context, draft *draft) profile.Holder {
	if draft.holds() {
		return profile.Holder{}
	}
	request, _ := json.Marshal(profile.Request{Key: []byte(rand.Text())}) // texts always encode
	for _, source := range sourcesOf(draft.before, draft.device) {
		ctx, cancel := context.WithTimeout(ctx, profileTimeout)
		text, err := d.Agent.CallProgram(ctx, draft.Spec.Name, profile.Topic, source.Device, request)
		cancel()
		holder := profile.Holder{Name: source.DeviceName}
		if err == nil && json.Unmarshal(text, &holder) == nil {
			return holder
		}
	}
	return profile.Holder{}
}

// cureOfExternal has a command that creates an object only if the result is known to equal the holder's.
func cureOfExternal(ours compose.External, holder profile.Holder, project string) string {
	docker := func(verb string, flags ...string) string {
		return format.Printable(format.Words(slices.Concat([]string{"sudo", "docker", string(ours.Kind), verb}, flags, []string{ours.Name})))
	}
	theirs, _ := holder.Profile.Object(ours.Object)
	if len(theirs.Flags) == 0 {
		return fmt.Sprintf("create it with the driver and options that `%s` shows where the project runs", docker("inspect"))
	}
	line := docker("create", theirs.Flags...)
	if !ours.Missing { // stopped containers would keep the former object
		line = fmt.Sprintf("sudo docker compose --project-name %s down && %s && %s", format.Word(project), docker("rm"), line)
	}
	switch {
	case compose.LacksParent(theirs):
		return fmt.Sprintf("put this device's interface to the same LAN in place of %s, and type `%s`", format.Printable(theirs.Backing), line)
	case !ours.Missing && ours.Kind == profile.Volume:
		return fmt.Sprintf("save the files that you need from it, and type `%s`", line)
	}
	return fmt.Sprintf("type `%s`", line)
}
