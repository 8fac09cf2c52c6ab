package install

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/failover/compose"
	"github.com/edgeraft/edgeraft/internal/failover/memory"
	"github.com/edgeraft/edgeraft/internal/failover/places"
	"github.com/edgeraft/edgeraft/internal/failover/systemd"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// adoptProject takes over the way in which the Compose project was started, if this command defines it.
func (d *draft) adoptProject(ctx context.Context) (err error) {
	if d.Spec.Compose == "" {
		return nil
	}
	if d.resolvedBefore == nil {
		if err := compose.CheckDaemon(ctx, d.Spec); err != nil {
			return err
		}
	}
	if !d.namesCompose {
		return nil
	}
	d.Spec.Project, err = compose.Adopt(ctx, d.Spec)
	return err
}

// restoreProject mends a definition that an earlier release has written back without its Project.
func (d *draft) restoreProject() {
	if d.Spec.Project == nil && d.previous != nil && d.previous.Spec.Compose == d.Spec.Compose && d.previous.Spec.ComposeSum == d.Spec.ComposeSum {
		d.Spec.Project = d.previous.Spec.Project
	}
}

// sumCompose decides whether this device's Compose file becomes that of the cluster. It does if the
// person names it, or has edited the version that the cluster has. A file that is merely behind does not.
func (d *draft) sumCompose() error {
	if d.Spec.Compose == "" {
		d.Spec.ComposeSum = ""
		return nil
	}
	sum, err := compose.Sum(d.Spec)
	if err != nil {
		return err
	}
	edited := d.previous != nil && d.previous.Spec.ComposeSum == d.Spec.ComposeSum
	if sum != d.Spec.ComposeSum && !d.namesCompose && !edited {
		return fmt.Errorf("%s differs from the file with which %s was defined; take that one with --fetch, or make this one the definition with --compose", d.Spec.Compose, d.Spec.Name)
	}
	d.Spec.ComposeSum = sum
	return nil
}

// lookAtProject compares the Compose files with the containers of this device.
func (d *draft) lookAtProject(ctx context.Context, root failover.Root) error {
	if d.Spec.Compose == "" {
		return nil
	}
	if unit := systemd.ComposeStarter(root, compose.Directory(d.Spec)); unit != "" && !service.Meant(d.Spec, unit) {
		return fmt.Errorf("%s starts containers from this folder at each boot, also on a standby; first type `sudo systemctl disable %[1]s`, or if they are others, add: --accept %[1]s", unit)
	}
	project, err := compose.New(d.Spec, d.resolved)
	if err != nil {
		return err
	}
	d.noteKeys(project)
	d.sameProject = d.resolvedBefore != nil && compose.Same(ctx, d.resolvedBefore, d.resolved)
	compare := project.Changes
	if before, ok := d.projectBefore(); ok && d.holds() && before.Name() == project.Name() {
		compare = project.ChangesOnHolder
		file := memory.File{Root: root, Name: d.Spec.Name}
		known, _ := file.Load() // without it, the containers count as new
		d.byHand = slices.Equal(d.Spec.Meant, d.previous.Spec.Meant) && project.RunsByHand(ctx, known.MadeFrom)
	}
	changes, err := compare(ctx)
	if err != nil {
		return err
	}
	if len(changes.Running) > 0 && len(changes.Unknown) == 0 {
		if changes.Outdated, err = compose.Outdated(ctx, d.Spec, changes.Running); err != nil {
			return err
		}
	}
	return d.weigh(changes)
}

func (d *draft) projectBefore() (*compose.Project, bool) {
	if d.previous == nil {
		return nil, false
	}
	before, err := compose.New(d.previous.Spec, d.resolvedBefore)
	return before, err == nil
}

// weigh refuses the changes that nobody has asked for, and notes the others.
func (d *draft) weigh(changes compose.Changes) error {
	cure := compose.CommandLine(d.Spec, "up -d")
	if d.defined != nil && !d.holds() { // that would be a second copy
		cure = compose.CommandLine(d.Spec, "down")
	}
	if outsiders := changes.Outsiders.Without(d.Spec.Meant); len(outsiders) > 0 {
		return fmt.Errorf("%s. If it is to stay on this device without failover, add: --accept %s", outsiders[0].Text, format.Word(outsiders[0].Subject))
	}
	if len(changes.Unknown) > 0 {
		return fmt.Errorf("the containers are not what %s describes: %s. Write the variables of your shell into .env. If the files are right, copy the data of each changed volume to its new place, and first type: %s",
			d.Spec.Compose, changes.Unknown.Summary(), cure)
	}
	if name, ok := d.firstUnaccepted(changes.Outdated); ok {
		return fmt.Errorf("the container %s has other options than %s gives it now. Write the variables of your shell into .env. If the files are right, add --accept %[1]s, or first type: %[3]s",
			name, d.Spec.Compose, cure)
	}
	if name, ok := d.firstUnaccepted(changes.Idle); ok && len(changes.Running) > 0 && d.namesCompose {
		return fmt.Errorf("the service would start %s, which %s describes and which does not run now. To leave it out, give it `profiles: [manual]`; to start it, add: --accept %[1]s",
			name, d.Spec.Compose)
	}
	lost, _ := changes.Remounts.Split()
	if len(lost) > 0 && d.holds() && !d.namesCompose {
		return fmt.Errorf("the service would start on other data: %s. If that is meant, add: --compose %s", lost.Summary(), format.Word(d.Spec.Compose))
	}
	for _, m := range changes.Remounts {
		d.note("%s.", m.Text)
	}
	if p := d.Spec.Project; p != nil && len(compose.Options(d.Spec)) > 0 {
		d.note("the project runs as with: docker compose %s", format.Words(compose.Options(d.Spec)))
	}
	if p := d.Spec.Project; p != nil && p.Home != "" {
		d.note("in its files, ~ and $HOME are %s, and $USER is %s.", p.Home, p.User)
	}
	d.project = changes
	return nil
}

// lookAtImages compares the images with those that have used the data.
func (d *draft) lookAtImages(ctx context.Context) error {
	if len(d.Spec.Data) == 0 {
		d.Spec.Packages = nil
	}
	if d.Spec.Compose == "" || len(d.Spec.Data) == 0 {
		d.Spec.Images = nil
		return nil
	}
	project, err := compose.New(d.Spec, d.resolved)
	if err != nil {
		return err
	}
	images, err := project.Images(ctx)
	if err != nil {
		return err
	}
	return d.weighImages(images)
}

// weighImages leaves a rollback to `docker compose up -d`, after which the supervisor sees on which data it runs.
func (d *draft) weighImages(images []api.UsedImage) error {
	switch older := failover.CheckImages(d.Spec, images); {
	case older != nil && d.holds():
		return fmt.Errorf("the service could not start again here: %w. Write the newer one into its files. If you have restored older data, first type: %s",
			older, compose.CommandLine(d.Spec, "up -d"))
	case d.holds() && failover.Upgrades(d.Spec, images):
		d.note("a newer image may migrate the data, so this change is not undone if the service fails.")
		d.upgrades = true
	}
	return nil
}

// firstUnaccepted returns the first of these names that no person has accepted.
func (d *draft) firstUnaccepted(names []string) (string, bool) {
	for _, name := range names {
		if !service.Meant(d.Spec, name) {
			return name, true
		}
	}
	return "", false
}

// lookAtLayers refuses to make a container anew that keeps data outside of its volumes.
func (d *draft) lookAtLayers(ctx context.Context, surveys []failover.Survey) error {
	if len(d.project.Remade) == 0 {
		return nil
	}
	d.observe(ctx, surveys)
	var files, accept []string
	for _, c := range places.Decide(d.observed, d.Spec) {
		if c.Kind != places.Layer || service.Meant(d.Spec, c.Target) {
			continue
		}
		files = append(files, c.Target+" in "+c.Part)
		accept = append(accept, "--accept", c.Target)
		if dir := filepath.Dir(c.Target); dir != "/" {
			accept[len(accept)-1] = dir
		}
	}
	if len(files) == 0 {
		return nil
	}
	cure := "Copy them out with `docker cp`, and give their folder a volume; if they can go, add: " + format.Words(accept)
	if d.defined != nil { // --accept would also end the holder's warning about this folder
		cure = "Copy out what you need with `docker cp`, then type: " + compose.CommandLine(d.Spec, "down")
	}
	return fmt.Errorf("the containers must be made anew, which deletes files outside of their volumes, such as %s. %s", strings.Join(files, ", "), cure)
}
