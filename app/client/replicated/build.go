package replicated

import (
	"fmt"
	"hash/crc32"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/edgeraft/edgeraft/internal/sys/appstate"
)

// build tells programs apart. Each part is a checksum, and 0 if it is unknown.
type build struct {
	code    uint32 // Options.Code
	program uint32 // the path of the main package
	recipe  uint32 // all but the source that shapes the binary: compiler, platform and flags
	binary  uint32
	commit  uint32 // of a source without changes
}

const buildFormat = "%08x.%08x.%08x.%08x.%08x"

func (b build) String() string {
	return fmt.Sprintf(buildFormat, b.code, b.program, b.recipe, b.binary, b.commit)
}

// parseBuild returns the zero build for the name that another kind of program has chosen.
func parseBuild(text string) (b build) {
	if _, err := fmt.Sscanf(text, buildFormat, &b.code, &b.program, &b.recipe, &b.binary, &b.commit); err != nil {
		return build{}
	}
	return b
}

// kinship is what two builds show about their sources.
type kinship int

const (
	sameSource    kinship = iota
	unknownSource         // such as for two platforms, without version control
	changedSource
)

// kinship relies on Go making the same binary from the same source and recipe.
func (b build) kinship(other build, onOneDevice bool) kinship {
	both := func(mine, theirs uint32) bool { return mine != 0 && theirs != 0 }
	verdict := func(same bool) kinship {
		if same {
			return sameSource
		}
		return changedSource
	}
	switch {
	case both(b.code, other.code):
		return verdict(b.code == other.code)
	case both(b.binary, other.binary) && b.binary == other.binary:
		return sameSource
	case b.program != other.program:
		return unknownSource
	case both(b.commit, other.commit):
		return verdict(b.commit == other.commit)
	case both(b.binary, other.binary) && (b.recipe == other.recipe || onOneDevice):
		return changedSource
	}
	return unknownSource
}

func sumOf(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

// runningBuild describes this process, without the code.
var runningBuild = sync.OnceValue(func() (b build) {
	b.binary = appstate.SumOfBinary()
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	_, file, _, _ := runtime.Caller(0) // without -trimpath, the binary has the folders of the machine that built it
	recipe := []string{info.GoVersion, file}
	control := map[string]string{}
	for _, setting := range info.Settings {
		if strings.HasPrefix(setting.Key, "vcs") {
			control[setting.Key] = setting.Value
		} else {
			recipe = append(recipe, setting.Key, setting.Value)
		}
	}
	b.program = sumOf(info.Path)
	b.recipe = sumOf(strings.Join(recipe, " "))
	if control["vcs.modified"] == "false" {
		b.commit = sumOf(control["vcs.revision"])
	}
	return b
})
