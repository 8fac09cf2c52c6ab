package places

import (
	"path"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

// What the conventions of Linux say about a path.
var (
	// deviceTrees describe one device, although a person may name them with --data.
	deviceTrees = strings.Fields("/etc/ssl /etc/ssh /etc/localtime /etc/timezone /etc/hosts /etc/resolv.conf /etc/machine-id /usr/share/zoneinfo /usr/src")
	// scratchTrees have nothing that has to outlast a failover.
	scratchTrees = strings.Fields("/tmp /var/tmp /var/log /var/cache /var/lock /var/backups /dev/shm /run")
	// softwareTrees have what a package or a person installs on each device.
	softwareTrees = strings.Fields("/etc /usr")
	// imageTrees are where the start scripts of containers put settings, links and software.
	imageTrees = strings.Fields("/etc /bin /sbin /lib /lib64 /usr/bin /usr/sbin /usr/lib /usr/local/bin /usr/local/lib /usr/local/etc /var/run /var/lib/apt /var/lib/dpkg /var/lib/nginx /root/.npm /dev")
	// shelves have one folder for each program.
	shelves = strings.Fields("/var/lib/private /var/lib /var/opt /var/spool /var/cache /var /etc /opt /srv /usr/local/etc /usr/local/var /usr/local/share /usr/local /usr/share")
	// homeShelves are the shelves within a home.
	homeShelves = strings.Fields(".config .local/share .local/state")
	// commonFolders are neither the system's nor one program's.
	commonFolders = strings.Fields("/home /root /mnt /media /usr/local/bin /usr/local/sbin /usr/local/lib")

	// commonUsers run many programs, so their folders tell nothing about one.
	commonUsers = strings.Fields("root daemon nobody www-data")

	// A folder named temp may well have temperatures.
	transientNames    = strings.Fields("log logs cache caches tmp __pycache__ nohup.out lock lost+found .edgeraft")
	transientSuffixes = strings.Fields(".log .pid .lock .lck .tmp .sock .swp _history .lesshst .viminfo")
	mediaSuffixes     = strings.Fields(`.mkv .mp4 .m4v .avi .mov .webm .wmv .mpg .m2ts .mp3 .flac .m4a .m4b .ogg .opus .wav .aac
		.jpg .jpeg .png .heic .webp .tif .tiff .dng .cr2 .cr3 .nef .arw`)
	settingSuffixes = strings.Fields(".conf .cfg .cnf .ini .yaml .yml .toml .json .xml .env")
	scriptSuffixes  = strings.Fields(".sh .bash .py .pl .rb .php .js .mjs")
	copySuffixes    = strings.Fields("~ .old -old _old .bak -bak _bak .orig .backup .save")

	// codeMarks are found beside the sources of a program.
	codeMarks = strings.Fields(".git package.json node_modules pyproject.toml requirements.txt setup.py manage.py pyvenv.cfg venv .venv go.mod composer.json Gemfile src")
	// dataNames are the usual names of the folders with data beside those sources.
	dataNames = strings.Fields("data db database media storage store uploads state var config instance userdata")
)

func hasSuffix(name string, suffixes []string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// transient reports whether a name is that of a log, a cache or a temporary file, or of a folder for them.
func transient(name string) bool {
	name = strings.ToLower(name)
	return slices.Contains(transientNames, name) || slices.Contains(transientNames, strings.TrimPrefix(name, ".")) ||
		hasSuffix(name, transientSuffixes) || strings.Contains(name, ".log.")
}

func transientTarget(p string) bool {
	return p != "" && (fspath.WithinAny(p, scratchTrees...) || slices.ContainsFunc(strings.Split(p, "/"), transient))
}

// plain reduces a name so that nodered.service, node-red and .node-red are equal, and so are slapd.conf and slapd.d.
func plain(name string) string {
	name = strings.TrimPrefix(name, ".")
	if end := path.Ext(name); end == ".service" || end == ".d" || slices.Contains(settingSuffixes, end) {
		name = strings.TrimSuffix(name, end)
	}
	name, _, _ = strings.Cut(name, "@")
	return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "-", ""), "_", ""))
}

// stem returns a name up to its first dot. The dot of a hidden name does not count.
func stem(name string) string {
	_, end, found := strings.Cut(strings.TrimPrefix(name, "."), ".")
	if !found {
		return name
	}
	return strings.TrimSuffix(name, "."+end)
}

func isHome(p string) bool { return p == "/root" || path.Dir(p) == "/home" }

// isShelf reports whether the folders within p belong to different programs.
func isShelf(p string) bool {
	for _, shelf := range homeShelves {
		if strings.HasSuffix(p, "/"+shelf) {
			return true
		}
	}
	return slices.Contains(shelves, p)
}

func isCommon(p string) bool {
	return p == "/" || isShelf(p) || isHome(p) || slices.Contains(commonFolders, p) || path.Base(p) == ".local"
}
