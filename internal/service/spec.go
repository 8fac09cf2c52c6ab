package service

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/lock"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
	"github.com/edgeraft/edgeraft/internal/sys/lazy"
)

// Spec is the definition of a service. It is also the form in which the socket carries one.
type Spec = api.ServiceSpec

// Limits of services.
const (
	MaxServices = 128
	MaxUnits    = 16 // of one service
	MaxFolders  = 16 // of one service
	MaxMeant    = 32 // of one service
)

// unitName matches the name of a service of systemd that is no template (systemd.unit(5)).
var unitName = lazy.Regexp(`^[A-Za-z0-9_][A-Za-z0-9:_.\\-]*(@[A-Za-z0-9:_.@\\-]+)?\.service$`)

// Validate checks all that is true or false on every device alike. A definition may come from a stolen
// member, and parts of it end up in paths and in unit files.
func Validate(s Spec) error {
	if err := lock.CheckName(s.Name); err != nil {
		return err
	}
	switch {
	case len(s.Units) == 0 && s.Compose == "":
		return errors.New("it needs a unit or a Compose file")
	case len(s.Units) > MaxUnits || len(s.Files) > MaxFolders:
		return fmt.Errorf("it may have %d units and %d folders", MaxUnits, MaxFolders)
	case len(s.DataLinks) > MaxFolders:
		return fmt.Errorf("%d links or bind mounts lead to its data, and it may have %d; remove those that it does not use", len(s.DataLinks), MaxFolders)
	case len(s.Meant) > MaxMeant:
		return fmt.Errorf("it may have %d accepted differences; accept a folder in place of its files", MaxMeant)
	case s.Stopped && s.PinnedTo != "":
		return fmt.Errorf("it cannot be pinned and stopped at once; see: edgeraft service status %s", s.Name)
	case s.OnStop != "" && s.OnStop != api.OnStopWait:
		return fmt.Errorf("invalid --on-stop %q: choose wait or move", s.OnStop)
	case strings.ContainsAny(s.Check, "\r\x00"):
		return errors.New("the check has a control character")
	case s.Check == api.HiddenCheck:
		return errors.New("the check is only the placeholder of the status; this shows its text: sudo edgeraft service")
	}
	for i, unit := range s.Units {
		switch {
		case !unitName().MatchString(unit):
			return fmt.Errorf("%q is not the name of a systemd service; of a template, name one instance", unit)
		case unit == "edgeraft.service" || strings.HasPrefix(unit, supervisorPrefix):
			return fmt.Errorf("%s belongs to edgeraft itself", unit)
		case slices.Index(s.Units, unit) < i:
			return fmt.Errorf("%s is named twice", unit)
		}
	}
	paths := slices.Concat(s.Files, s.Data)
	for link, target := range s.DataLinks {
		paths = append(paths, link, target)
	}
	if s.Compose != "" {
		paths = append(paths, s.Compose)
	}
	if p := s.Project; p != nil {
		paths = slices.Concat(paths, p.Files, p.EnvFiles, []string{cmp.Or(p.Directory, "/"), cmp.Or(p.Home, "/")})
	}
	for _, path := range paths {
		if !filepath.IsAbs(path) || filepath.Clean(path) != path || strings.ContainsFunc(path, unicode.IsControl) {
			return fmt.Errorf("%q is not a plain absolute path", path)
		}
	}
	if _, err := netip.ParsePrefix(s.Address); s.Address != "" && err != nil {
		return fmt.Errorf("invalid address %q: write it like 192.168.1.5/24", s.Address)
	}
	if err := validateAccess(s); err != nil {
		return err
	}
	return ValidateData(s)
}

// Conflict returns an error if two services claim the same resource.
func Conflict(s, other Spec) error {
	var shared string
	for _, unit := range s.Units {
		if slices.Contains(other.Units, unit) {
			shared = unit
		}
	}
	for _, folder := range s.Data {
		if slices.ContainsFunc(other.Data, func(theirs string) bool { return fspath.Overlap(folder, theirs) }) {
			shared = folder
		}
	}
	if s.Compose != "" && s.Compose == other.Compose {
		shared = s.Compose
	}
	if s.Address != "" && IP(s) == IP(other) {
		shared = IP(s)
	}
	if shared == "" || s.Name == other.Name {
		return nil
	}
	return fmt.Errorf("%s belongs to the service %s; to keep programs together, make them one service with several --unit", shared, other.Name)
}

// Meant reports whether a person has accepted a name, a path, or a folder above it.
func Meant(s Spec, subject string) bool {
	return fspath.WithinAny(subject, s.Meant...)
}

// IP returns the virtual IP without its network, or "".
func IP(s Spec) string {
	ip, _, _ := strings.Cut(s.Address, "/")
	return ip
}

// TTL returns the TTL of the service's lock, or 0 for the default.
func TTL(s Spec) time.Duration { return time.Duration(s.TTLMS) * time.Millisecond }

// FastLease is the short lease of --fast.
const FastLease = 1500 * time.Millisecond

// Freezes reports whether the service is paused when its lease ends.
func Freezes(s Spec) bool { return s.Freeze || s.Fast }

// Unaccepted names the parts of s that differ from an accepted definition, and that need root's consent.
func Unaccepted(s, accepted Spec) (parts []string) {
	differs := func(part string, equal bool) {
		if !equal {
			parts = append(parts, part)
		}
	}
	differs("units", slices.Equal(s.Units, accepted.Units))
	differs("Compose file", s.Compose == accepted.Compose && s.ComposeSum == accepted.ComposeSum)
	differs("folders", slices.Equal(s.Files, accepted.Files))
	differs("data", slices.Equal(s.Data, accepted.Data) && slices.Equal(s.Exclude, accepted.Exclude))
	differs("check", s.Check == accepted.Check)
	differs("socket access", s.Socket == accepted.Socket && s.Access == accepted.Access)
	return parts
}

// WithAccepted returns s with the parts that need root's consent as they are in an accepted definition.
func WithAccepted(s, accepted Spec) Spec {
	s.Units = accepted.Units
	s.Compose = accepted.Compose
	s.ComposeSum = accepted.ComposeSum
	s.Project = accepted.Project
	s.Files = accepted.Files
	s.Data = accepted.Data
	s.Exclude = accepted.Exclude
	s.Check = accepted.Check
	s.Socket = accepted.Socket
	s.Access = accepted.Access
	return s
}

// Flags returns the options of `service add` that make this definition.
func Flags(s Spec) (flags []string) {
	flag := func(name string, values ...string) {
		for _, value := range values {
			if value != "" {
				flags = append(flags, "--"+name+"="+value)
			}
		}
	}
	if !slices.Equal(s.Units, []string{s.Name + ".service"}) {
		flag("unit", s.Units...)
	}
	if s.Project != nil && len(s.Project.Files) > 0 {
		flag("compose", s.Project.Files...)
	} else {
		flag("compose", s.Compose)
	}
	flag("check", s.Check)
	flag("files", s.Files...)
	flag("data", s.Data...)
	flag("exclude", s.Exclude...)
	if s.MaxLossMS != 0 {
		flag("max-loss", MaxLoss(s).String())
	}
	if s.DataOverMQTT {
		flags = append(flags, "--data-over-mqtt")
	}
	flag("accept", s.Meant...)
	flag("access", s.Access)
	flag("ip", s.Address)
	flag("prefer", s.Prefer)
	if s.OnStop == "" && len(s.Units) > 0 {
		flag("on-stop", api.OnStopMove)
	}
	if s.TTLMS != 0 {
		flag("ttl", TTL(s).String())
	}
	if s.Freeze {
		flags = append(flags, "--freeze")
	} else if len(s.Data) > 0 && !s.Fast {
		flag("freeze", "false")
	}
	if s.Fast {
		flags = append(flags, "--fast")
	}
	if s.Socket {
		flags = append(flags, "--allow-socket")
	}
	return flags
}
