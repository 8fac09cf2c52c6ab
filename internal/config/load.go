package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Names of environment variables.
const (
	envPrefix = "EDGERAFT_"
	// envConfig names the configuration file, like --config.
	envConfig = envPrefix + "CONFIG"
	// envTest begins the variables of the project's own tests.
	envTest = envPrefix + "TEST_"
)

// programEnv are variables for programs, which edgeraft or a person sets. Those programs may use the
// command line too.
var programEnv = []string{
	envPrefix + "LOCK", envPrefix + "TOKEN", // of a lock
	envPrefix + "QUEUE", envPrefix + "JOB", envPrefix + "ATTEMPT", envPrefix + "INDEX", // of a job
	envPrefix + "CODE", envPrefix + "DEVICE", envPrefix + "SERVICE", envPrefix + "NEXT", // of an alarm
	envPrefix + "SERVICES", envPrefix + "CAUSE", envPrefix + "SUBJECT", // also of an alarm
	envPrefix + "REPLAY", // of a replicated object
}

// Source has the sources of a configuration other than the defaults.
type Source struct {
	Host  Host
	File  string            // --config; "" for the default path
	Flags map[string]string // settings given as flags, by key
}

// Path returns the path of the configuration file. The file may be missing.
func (from Source) Path() string {
	return cmp.Or(from.File, from.Host.Env[envConfig], from.Host.ConfigFile())
}

func (from Source) namesFile() bool { return from.File != "" || from.Host.Env[envConfig] != "" }

// Load builds the configuration from the defaults, the file, the environment and the flags. A later
// source overrides an earlier one. The error lists all problems, each with its file and line, its
// variable or its flag. The configuration is usable only if the error is nil. The map has the
// origin of each setting by key. Settings with their default are not in the map.
func Load(from Source) (Config, map[string]string, error) { return from.load(from.read()) }

func (from Source) load(f file) (Config, map[string]string, error) {
	l := from.apply(f)
	err := l.finish() // it changes the configuration
	l.config.NameIsSet = l.origins["name"] != ""
	l.config.Obsolete = obsoleteOf(from.Host, l.origins)
	return l.config, l.origins, err
}

// apply sets the values of all sources, and does not check their limits yet.
func (from Source) apply(f file) *loader {
	l := &loader{config: Default(from.Host), home: from.Host.Env["HOME"], origins: map[string]string{}}
	l.fail(f.err)
	l.readTOML(from.Path(), f.text)
	l.refuseExposedPasswords(from.Path(), f.readers)
	l.readEnv(from.Host.Env)
	for _, s := range Accepted() {
		if text, ok := from.Flags[s.Key]; ok {
			l.fail(l.set(s, text, "--"+s.FlagName()))
		}
	}
	return l
}

// ForProgram returns the configuration of an agent inside another program: defaults, with all
// files below dir, and over them the settings, by key. It reads no file and no variable.
func ForProgram(dir string, settings map[string]string) (Config, error) {
	host := ThisHost(nil)
	host.Root = false
	l := loader{config: Default(host), origins: map[string]string{}}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return l.config, fmt.Errorf("find the data directory: %w", err)
	}
	l.config.DataDir, l.config.KeyFile, l.config.Socket = dir, filepath.Join(dir, keyName), filepath.Join(dir, socketName)
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		if s, ok := FindSetting(key); ok {
			l.fail(l.set(s, settings[key], "Config.Settings"))
		} else {
			l.fail(fmt.Errorf("there is no setting %.80q; docs/reference/configuration.md lists them", key))
		}
	}
	err = l.finish() // it changes the configuration
	return l.config, err
}

// loader applies the sources of a configuration, one after the other.
type loader struct {
	config  Config
	origins map[string]string // of the settings without their default, by key
	errs    []error
	home    string
}

// fail records an error, unless it is nil.
func (l *loader) fail(err error) {
	if err != nil {
		l.errs = append(l.errs, err)
	}
}

// set sets one setting from a text or a value of the TOML decoder, and records its origin.
func (l *loader) set(s Setting, value any, origin string) error {
	if on, isBool := value.(bool); isBool && s.Kind() == "" {
		value = strconv.FormatBool(on)
	}
	text, err := textOf(value)
	if err == nil {
		err = checkWholePrefixes(s.Key, value)
	}
	if err == nil {
		err = checkOneURL(s.Key, value, text)
	}
	if err == nil {
		text, err = plainForm(s.Key, text, l.homeFor(origin))
	}
	if err == nil {
		err = s.setText(&l.config, text)
	}
	if err != nil {
		return settingError(s.Key, origin, err)
	}
	l.origins[s.Key] = origin
	return nil
}

// finish sets the defaults that depend on other settings, and returns all errors.
func (l *loader) finish() error {
	l.config.settle(l.origins)
	if len(l.errs) == 0 { // a value that could not be read would be reported twice
		return l.config.validate(l.origins)
	}
	return errors.Join(l.errs...)
}

// readEnv applies the EDGERAFT_ variables. An unknown variable is an error, because a mistyped
// name would otherwise have no effect.
func (l *loader) readEnv(env map[string]string) {
	byName := make(map[string]Setting, len(Settings))
	for _, s := range Accepted() {
		byName[s.EnvName()] = s
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !strings.HasPrefix(name, envPrefix) || name == envConfig || strings.HasPrefix(name, envTest) || slices.Contains(programEnv, name) {
			continue
		}
		if s, known := byName[name]; known {
			l.fail(l.set(s, env[name], name))
		} else {
			l.fail(unknownEnv(name, byName))
		}
	}
}

func unknownEnv(name string, known map[string]Setting) error {
	if near := Nearest(name, slices.Sorted(maps.Keys(known))); near != "" {
		return fmt.Errorf("environment variable %s: no such setting; did you mean %s?", format.Printable(name), near)
	}
	return fmt.Errorf("environment variable %s: no such setting; unset it (`edgeraft run --help` lists the settings)", format.Printable(name))
}
