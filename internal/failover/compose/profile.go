package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/failover/conffile"
	"github.com/edgeraft/edgeraft/internal/failover/profile"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// madeUpName matches the names that Docker gives to anonymous volumes. Compose hands those on to a new container.
var madeUpName = lazy.Regexp(`^[0-9a-f]{64}$`)

// describe returns a part as its files define it.
func (p *Project) describe(name string) profile.Part {
	own := p.config.Services[name]
	part := profile.Part{Kind: profile.Container, Name: name, User: own.User}
	for _, v := range own.Volumes {
		if v.Type == "bind" {
			part.Mounts = append(part.Mounts, bindMount(v.Source, v.Target, v.ReadOnly))
		} else if named := p.config.Volumes[v.Source]; v.Type == "volume" && v.Source != "" {
			part.Mounts = append(part.Mounts, volumeMount(named.Name, named.folder(p.dockerRoot), v.Target, v.ReadOnly))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(own.Environment)) {
		if value := own.Environment[key]; value != nil {
			part.Settings = append(part.Settings, variable(key, *value))
		}
	}
	addProvided(&part, own.Secrets, p.config.Secrets, secretsDir)
	addProvided(&part, own.Configs, p.config.Configs, "/")
	var ports []string
	for _, port := range own.Ports {
		if port.Published != nil && own.NetworkMode != "host" {
			ports = append(ports, fmt.Sprintf("%v:%d/%s", port.Published, port.Target, cmp.Or(port.Protocol, "tcp")))
		}
	}
	slices.Sort(ports)
	addOption(&part, "ports", slices.Compact(ports))
	addOption(&part, "command", own.Command)
	addOption(&part, "entrypoint", own.Entrypoint)
	return part
}

// addProvided adds the secrets or configs that come from files, which Compose mounts.
func addProvided(part *profile.Part, grants []grant, all map[string]provided, dir string) {
	for _, g := range grants {
		if file := all[g.Source].File; file != "" {
			m := bindMount(file, g.path(dir), true)
			part.Mounts = append(part.Mounts, m)
			if m.Content == profile.Nothing {
				part.Lacks = append(part.Lacks, profile.Lack{Name: m.Source, Role: "the file"})
			}
		}
	}
}

// addFiles adds the configuration that a part mounts, or gets from a secret in a variable. A writable folder
// counts only in the container's /etc, because others hold data.
func (p *Project) addFiles(part *profile.Part, files *conffile.Reader) {
	project := conffile.Resolve(Directory(p.spec))
	for _, m := range part.Mounts {
		isOwn := m.Volume == "" && (fspath.Within(m.Source, project) || fspath.Within(m.Source, "/etc"))
		holdsSettings := m.Source != project && (m.ReadOnly || fspath.Within(m.Target, "/etc"))
		if m.Content == profile.File {
			part.Settings = append(part.Settings, files.Text(m.Source, true)...)
		} else if m.Content == profile.Folder && isOwn && holdsSettings {
			part.Settings = append(part.Settings, files.Folder(m.Source)...)
		}
	}
	files.AddNamed(part, conffile.Program{Words: p.config.Services[part.Name].words()})
	for _, g := range p.config.Services[part.Name].Secrets {
		if secret := p.config.Secrets[g.Source]; secret.Environment != "" {
			// Devices of all releases compare the sum of the escaped text.
			part.Settings = append(part.Settings, variable(secret.Environment, escape(secret.Labels[labelValue])))
		}
	}
}

// words returns the arguments of a part, and the values of its variables.
func (p part) words() []string {
	words := slices.Concat(p.Entrypoint, p.Command)
	for _, key := range slices.Sorted(maps.Keys(p.Environment)) {
		if value := p.Environment[key]; value != nil {
			words = append(words, *value)
		}
	}
	return words
}

func bindMount(source, target string, readOnly bool) profile.Mount {
	m := profile.Mount{Target: filepath.Clean(target), ReadOnly: readOnly}
	m.Source, m.Content = conffile.Look(filepath.Clean(source))
	return m
}

func volumeMount(name, folder, target string, readOnly bool) profile.Mount {
	m := profile.Mount{Volume: name, Target: filepath.Clean(target), ReadOnly: readOnly, Content: profile.Folder}
	if folder != "" {
		m.Source, _ = conffile.Look(folder)
	}
	return m
}

func variable(name, value string) profile.Setting {
	return profile.Setting{Kind: profile.Variable, Name: name, Sum: profile.Sum(value)}
}

func addOption(part *profile.Part, key string, words []string) {
	if len(words) > 0 {
		part.Settings = append(part.Settings, profile.Setting{Kind: profile.Option, Name: key, Sum: profile.Sum(strings.Join(words, "\x00"))})
	}
}

// describeRunning returns a container in the terms of describe. What it has from its image counts only
// if the file sets it, too.
func describeRunning(c container, d details, base runConfig, file part) profile.Part {
	found := profile.Part{Kind: profile.Container, Name: c.Labels[labelPart], Program: profile.Program{Digest: c.ImageID}}
	if file.User != "" || d.Config.User != base.User {
		found.User = d.Config.User
	}
	for _, m := range c.Mounts {
		if len(file.VolumesFrom) > 0 && !file.mountsAt(m.Destination) {
			continue
		}
		if m.Type == "bind" {
			found.Mounts = append(found.Mounts, bindMount(m.Source, m.Destination, !m.RW))
		} else if m.Type == "volume" && (!madeUpName().MatchString(m.Name) || file.mountsAt(m.Destination)) {
			found.Mounts = append(found.Mounts, volumeMount(m.Name, m.Source, m.Destination, !m.RW))
		}
	}
	for _, entry := range d.Config.Env {
		if key, value, set := strings.Cut(entry, "="); set && (file.Environment[key] != nil || !slices.Contains(base.Env, entry)) {
			found.Settings = append(found.Settings, variable(key, value))
		}
	}
	var ports []string
	for target, bindings := range d.HostConfig.PortBindings {
		for _, b := range bindings {
			if b.HostPort != "" && file.NetworkMode != "host" {
				ports = append(ports, b.HostPort+":"+target)
			}
		}
	}
	slices.Sort(ports)
	addOption(&found, "ports", slices.Compact(ports))
	if len(file.Command) > 0 || !slices.Equal(d.Config.Cmd, base.Cmd) {
		addOption(&found, "command", d.Config.Cmd)
	}
	if len(file.Entrypoint) > 0 || !slices.Equal(d.Config.Entrypoint, base.Entrypoint) {
		addOption(&found, "entrypoint", d.Config.Entrypoint)
	}
	return found
}

// mountsAt reports whether a part has a bind mount or a named volume at a place.
func (p part) mountsAt(target string) bool {
	for _, v := range p.Volumes {
		if v.Source != "" && filepath.Clean(v.Target) == filepath.Clean(target) {
			return true
		}
	}
	return false
}
