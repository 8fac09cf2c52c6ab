package compose

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/command"
)

// Adopt returns the way in which the containers of a Compose file were started: the name, files and
// profiles of their project, and the user whose variables counted. It returns nil for the default way.
// The files in spec.Project stay. Changes then tells whether the result fits the containers.
func Adopt(ctx context.Context, spec service.Spec) (*api.ComposeProject, error) {
	all, err := composeContainers(ctx)
	if err != nil {
		return nil, cmp.Or(missingDocker(ctx), err)
	}
	l, err := launchOf(spec, all)
	if err != nil {
		return nil, err
	}
	spec.Project = &l
	r, err := chooseOwner(ctx, spec)
	if err != nil {
		return nil, err
	}
	l = launch(r.spec)
	if l.Profiles, err = r.profilesInUse(ctx, all); err != nil {
		return nil, err
	}
	if l.Name != "" {
		unnamed := l
		unnamed.Name = ""
		spec.Project = &unnamed
		if r, err := resolve(ctx, spec, nil); err == nil && r.Name() == l.Name && os.Getenv(nameVariable) == "" {
			l.Name = ""
		}
	}
	if reflect.DeepEqual(l, api.ComposeProject{}) {
		return nil, nil
	}
	return &l, nil
}

// nameVariable is how a person picks one of several projects from the same file.
const nameVariable = "COMPOSE_PROJECT_NAME"

// launchOf reads the labels of the containers that were made from the file of a service.
func launchOf(spec service.Spec, all []container) (api.ComposeProject, error) {
	l := launch(spec)
	l.Name = cmp.Or(os.Getenv(nameVariable), l.Name)
	made := slices.DeleteFunc(slices.Clone(all), func(c container) bool {
		return !c.madeFrom(spec.Compose) || (l.Name != "" && c.Labels[labelProject] != l.Name)
	})
	if slices.ContainsFunc(made, container.alive) {
		made = slices.DeleteFunc(made, func(c container) bool { return !c.alive() })
	}
	files := filesOfEnv(spec.Compose)
	if len(made) > 0 {
		model := made[0]
		for _, c := range made {
			if a, b := c.Labels[labelProject], model.Labels[labelProject]; a != b {
				return l, fmt.Errorf("the projects %s and %s both come from %s; to name the one that is to fail over, type: sudo %s=%[1]s edgeraft service add NAME --compose FILE",
					a, b, spec.Compose, nameVariable)
			}
			if len(c.files()) > len(model.files()) { // a further file may have changed only some containers
				model = c
			}
		}
		files = model.files()
		l.Name = model.Labels[labelProject]
		l.Directory = model.Labels[labelDirectory]
		l.EnvFiles = absolute(l.Directory, model.Labels[labelEnvFiles], ",")
	}
	if len(l.Files) == 0 {
		l.Files = files
	}
	return withoutDefaults(spec, l), nil
}

func withoutDefaults(spec service.Spec, l api.ComposeProject) api.ComposeProject {
	if slices.Equal(l.Files, defaultSources(spec.Compose)) {
		l.Files = nil
	}
	spec.Project = &api.ComposeProject{Files: l.Files}
	if slices.Equal(l.EnvFiles, []string{filepath.Join(cmp.Or(l.Directory, Directory(spec)), ".env")}) {
		l.EnvFiles = nil
	}
	if l.Directory == Directory(spec) {
		l.Directory = ""
	}
	return l
}

// chooseOwner resolves the files as root, as the user of sudo and as their owner. Where "~" or $HOME
// makes a difference, the result that is nearest to the containers and folders of this device wins.
func chooseOwner(ctx context.Context, spec service.Spec) (resolution, error) {
	best, failure := resolve(ctx, spec, nil)
	if launch(spec).Home != "" || command.Exceeded(failure) {
		return best, failure
	}
	for _, owner := range owners(spec.Compose) {
		l := launch(spec)
		l.User = owner.Username
		l.Home = filepath.Clean(owner.HomeDir)
		theirs := spec
		theirs.Project = &l
		r, err := resolve(ctx, theirs, nil)
		if err == nil && (failure != nil || (!bytes.Equal(r.text, best.text) && r.distance(ctx) <= best.distance(ctx))) {
			best = r
			failure = nil
		}
	}
	return best, failure
}

// owners returns the users other than root who may have started a project, the likeliest one last.
func owners(file string) (all []*user.User) {
	ids := []string{os.Getenv("SUDO_UID")}
	if info, err := os.Stat(file); err == nil {
		ids = append(ids, strconv.FormatUint(uint64(info.Sys().(*syscall.Stat_t).Uid), 10))
	}
	if home, ok := strings.CutPrefix(file, "/home/"); ok {
		name, _, _ := strings.Cut(home, "/")
		if u, err := user.Lookup(name); err == nil {
			ids = append(ids, u.Uid)
		}
	}
	for _, id := range slices.Compact(ids) {
		if u, err := user.LookupId(id); err == nil && id != "0" && filepath.IsAbs(u.HomeDir) {
			all = append(all, u)
		}
	}
	return all
}

// distance counts what speaks against a resolution: first its containers, then sources without content.
func (r resolution) distance(ctx context.Context) (n int) {
	const perDifference = 1000
	changes, _ := r.Changes(ctx) // the error comes again when the result is compared
	for _, name := range r.Parts() {
		for _, m := range r.describe(name).Mounts {
			if m.Content == profile.Nothing || m.Content == profile.EmptyFolder {
				n++
			}
		}
	}
	return n + perDifference*(len(changes.Unknown)+len(changes.Remounts))
}

// profilesInUse adds a profile for each running container that the files have only in a profile.
func (r resolution) profilesInUse(ctx context.Context, all []container) ([]string, error) {
	l := launch(r.spec)
	used := slices.Clone(l.Profiles)
	all = slices.DeleteFunc(slices.Clone(all), func(c container) bool { return !c.alive() || c.Labels[labelProject] != r.Name() })
	if len(r.described(all)) == len(all) {
		return used, nil
	}
	l.Profiles = []string{"*"}
	spec := r.spec
	spec.Project = &l
	whole, err := resolve(ctx, spec, nil)
	if err != nil {
		return nil, err
	}
	for _, c := range all {
		profiles := whole.config.Services[c.Labels[labelPart]].Profiles
		if len(profiles) > 0 && !slices.ContainsFunc(profiles, func(name string) bool { return slices.Contains(used, name) }) {
			used = append(used, profiles[0])
		}
	}
	slices.Sort(used)
	return used, nil
}
