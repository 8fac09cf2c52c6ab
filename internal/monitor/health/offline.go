package health

import (
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// Offline has the visible facts about a device whose agent does not answer.
type Offline struct {
	Reach       Reach
	Socket      string
	Config      string // the error in the configuration; "": none
	ConfigFile  string // the path of the configuration file, which may be missing
	Storage     Storage
	StorageText string // the error; "": none
	DataDir     string
	Key         string // the error in the key file; "": none
	KeyFile     string
	KeyOpen     bool // Key reports that other users may read the file
	// Service is the state from systemd: active, starting (for the first time), activating (again),
	// failed, inactive or masked; "": unknown.
	Service   string
	LastError string // the last error of the agent in the journal; "": unknown
	NoMemory  bool   // the kernel killed the agent because memory was exhausted
	Unmounted string // the mount point of a required disk that systemd could not mount; "": none
	FreeBytes *uint64
	Stopped   string // why the App of a Go program could not go on

	FolderClosed bool // Reach is Denied by the folder of the socket, as at a limited socket
}

// Reach is the result of a request to the agent.
type Reach string

// The results of a request.
const (
	Absent  Reach = "absent"  // the socket does not exist
	Refused Reach = "refused" // the socket exists, but no process listens
	Denied  Reach = "denied"  // this user has no access to the socket
	Silent  Reach = "silent"  // the agent does not answer in time
)

// Storage is the state of the database, as far as it is visible without the agent.
type Storage string

// The states of a database.
const (
	StorageUnknown Storage = ""
	StorageFresh   Storage = "fresh" // no database was ever created
	StorageSound   Storage = "sound"
	StorageDamaged Storage = "damaged"
	StorageLost    Storage = "lost"   // the identity exists, but the database does not
	StorageCopied  Storage = "copied" // the database is a copy from another device
	StorageNewer   Storage = "newer"  // a newer version wrote the database
	StorageOther   Storage = "other"  // the database belongs to another cluster or device
)

// noRoom is the free space below which an agent cannot start.
const noRoom = 1 << 20

// offline has the findings of a device whose agent does not answer. Causes come before their
// effects.
var offline = []entry{
	{"disk_not_mounted", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Unmounted != "", "The disk for "+f.Offline.Unmounted+" could not be mounted.",
			"So the agent does not start. The disk is not plugged in, damaged, or named wrongly in /etc/fstab.", format.Command("sudo mount %s", f.Offline.Unmounted))
	}, "the data disk is not mounted"},
	{"memory_exhausted", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.NoMemory, "The kernel killed the agent because memory ran out.", "Other programs on this device, or its limit, leave too little.",
			"free -m   (then stop what needs the most: ps aux --sort=-rss | head)")
	}, "the agent ran out of memory"},
	{"socket_denied", api.LevelLook, ofDevice, func(f *Facts) []found {
		if f.Offline.FolderClosed {
			return f.when(true, "This user may not enter the folder of the socket "+f.Offline.Socket+".", "The user is not in the group of its grant.",
				"sudo edgeraft access list   (then join that group, and log in again)")
		}
		return f.when(f.Offline.Reach == Denied, "This user may not use the agent's socket "+f.Offline.Socket+".", "The user is not in the group edgeraft.",
			"sudo usermod -aG edgeraft $USER   (then log in again; or put sudo before the command)")
	}, "this user may not use the socket"},
	{"agent_silent", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Reach == Silent, "The agent runs and does not answer.", "It is stopped, stuck or overloaded.", "sudo systemctl restart edgeraft")
	}, "the agent hangs"},
	{"program_stopped", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Stopped != "", "The program has stopped: "+f.Offline.Stopped+".", "", "edgeraft log dump --data-dir DIR --from INDEX   (shows the command)")
	}, "a Go program [panicked](docs/programs/go.md#recover-from-a-panic-in-apply), or lacks a version"},
	{"config_wrong", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Config != "", "The agent cannot start with its configuration: "+f.Offline.Config, "", "sudo nano "+f.Offline.ConfigFile)
	}, "the configuration has an error"},
	{"database_copied", api.LevelDown, ofDevice, storageIs(StorageCopied, "The data in %s are a copy of another device's, so the agent does not start.", "sudo edgeraft join --as-new"),
		"the database is a clone of another device's"},
	{"database_damaged", api.LevelDown, ofDevice, storageIs(StorageDamaged, "The database in %s is damaged.",
		"sudo systemctl restart edgeraft   (it then puts the database aside and gets the data from the others)"),
		"the database is damaged"},
	{"database_lost", api.LevelDown, ofDevice, storageIs(StorageLost, "The database in %s is gone.",
		"sudo systemctl restart edgeraft   (it then gets the data from the others)"),
		"the database is gone"},
	{"database_newer", api.LevelDown, ofDevice, storageIs(StorageNewer, "The database in %s was written by a newer version of edgeraft.",
		"sudo apt install edgeraft   (the newer version again)"),
		"a later release wrote the database"},
	{"database_other", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Storage == StorageOther, fmt.Sprintf("The database in %s does not fit the configuration: %s.", f.Offline.DataDir, f.Offline.StorageText), "",
			"sudo nano "+f.Offline.ConfigFile+"   (cluster and data_dir as they were)")
	}, "the database belongs to another cluster or device"},
	{"key_unusable", api.LevelDown, ofDevice, func(f *Facts) []found {
		next := "sudo edgeraft join --replace-key   (it asks for what sudo edgeraft invite prints on a member)"
		if f.Offline.KeyOpen {
			next = "sudo chmod 600 " + f.Offline.KeyFile
		}
		return f.when(f.Offline.Key != "", "The agent cannot use its key file: "+f.Offline.Key, "", next)
	}, "the key file is unusable"},
	{"no_room", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.FreeBytes != nil && *f.Offline.FreeBytes <= noRoom,
			"The agent does not run, and the file system of "+f.Offline.DataDir+" is full.", "", format.Command("df -h %s", f.Offline.DataDir))
	}, "the file system is full"},
	{"agent_starting", api.LevelWait, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Service == "starting", "The agent starts.", "It reads its database.", "edgeraft status   (in a moment)")
	}, "the agent is reading its database"},
	{"agent_failed", api.LevelDown, ofDevice, func(f *Facts) []found {
		return f.when(f.Offline.Service == "failed" || f.Offline.Service == "activating", "The agent does not stay up.", f.lastError(),
			"sudo systemctl restart edgeraft   (once the cause is removed; journalctl -u edgeraft -n 50 shows more)")
	}, "the agent keeps crashing"},
	{"agent_not_running", api.LevelDown, ofDevice, notRunning, "the agent was not started, or was killed"},
}

func storageIs(state Storage, text, next string) func(*Facts) []found {
	return func(f *Facts) []found {
		return f.when(f.Offline.Storage == state, fmt.Sprintf(text, f.Offline.DataDir), "", next)
	}
}

// lastError returns a sentence with the last error of the agent.
func (f *Facts) lastError() string {
	if f.Offline.LastError == "" {
		return ""
	}
	return "Its last error: " + f.Offline.LastError
}

func notRunning(f *Facts) []found {
	x := found{text: "No agent is running: there is no socket " + f.Offline.Socket + ".", detail: f.lastError(), next: "sudo systemctl start edgeraft"}
	if f.Offline.Reach == Refused {
		x.text = "No agent is running: it left its socket " + f.Offline.Socket + " behind, so it was killed or crashed."
	}
	switch f.Offline.Service {
	case "":
		x.next = "edgeraft run"
	case "masked":
		x.detail, x.next = "Its service is masked.", "sudo systemctl unmask edgeraft && sudo systemctl start edgeraft"
	}
	return []found{x}
}
