package api

// ServiceSpec is the definition of a supervised service. It is the same on all devices.
type ServiceSpec struct {
	Name string `json:"name"`

	// These fields decide what root runs and overwrites, so root accepts them on each device.
	Units      []string `json:"units,omitempty"`       // systemd services, in the order of their start
	Compose    string   `json:"compose,omitempty"`     // path of a Compose file; its project starts after the units
	ComposeSum string   `json:"compose_sum,omitempty"` // checksum of that file and its override file
	Files      []string `json:"files,omitempty"`       // folders of the removed option --files; no device runs such a service
	Data       []string `json:"data,omitempty"`        // folders that the standbys copy
	Exclude    []string `json:"exclude,omitempty"`     // patterns for the files that Data leaves out
	Check      string   `json:"check,omitempty"`       // health check: a URL or a shell command, or HiddenCheck
	Socket     bool     `json:"socket,omitempty"`      // the units may use the agent's socket
	Access     string   `json:"access,omitempty"`      // the grant whose limited socket they use

	// Project is absent if a plain `docker compose up` by root starts the project. ComposeSum covers it.
	Project *ComposeProject `json:"project,omitempty"`

	// All devices follow these fields by themselves.
	Address  string `json:"address,omitempty"` // virtual IP with its network
	TTLMS    int64  `json:"ttl_ms,omitempty"`  // 0: the agent's default
	Prefer   string `json:"prefer,omitempty"`  // name or ID of the preferred device
	Freeze   bool   `json:"freeze,omitempty"`  // a holder that cannot renew pauses the service
	Fast     bool   `json:"fast,omitempty"`    // Freeze, and a short lease
	OnStop   string `json:"on_stop,omitempty"` // OnStopWait, or absent for OnStopMove
	Stopped  bool   `json:"stopped,omitempty"`
	PinnedTo string `json:"pinned_to,omitempty"` // ID of the device that is to keep the service
	Restarts uint64 `json:"restarts,omitempty"`  // each change restarts the service

	MaxLossMS    int64 `json:"max_loss_ms,omitempty"` // 0: one minute
	DataOverMQTT bool  `json:"data_over_mqtt,omitempty"`
	// DataLinks has the symbolic links and bind mounts by which a unit reaches Data, each with the path to which it leads.
	DataLinks map[string]string `json:"data_links,omitempty"`

	// Meant has the paths, variables and programs in which the devices differ on purpose.
	Meant []string `json:"meant,omitempty"`

	// Images has the images that have last run on the folders. The holder keeps it up to date, and no older
	// image starts by itself.
	Images []UsedImage `json:"images,omitempty"`
	// Packages is the same for the packages of the units. Part is the name of the unit.
	Packages []UsedImage `json:"packages,omitempty"`
	// Unfinished is true while a migration by the Images has not ended well.
	Unfinished bool `json:"unfinished,omitempty"`

	// ReturnsTo has the IDs of the devices that the service has left at their shutdown. It returns to the first one
	// that is ready.
	ReturnsTo []string `json:"returns_to,omitempty"`
	// ReservedFor is the ID of a device that has shut down while the service waited for a person. No other one starts it.
	ReservedFor string `json:"reserved_for,omitempty"`

	// Version is the index of the last change. PUT needs the present one, or 0 for a new service.
	Version uint64 `json:"version,omitempty"`
}

// HiddenCheck stands for the text of a check, which may have a password. Only root's GET /v1/services/NAME has the text.
const HiddenCheck = "(hidden)"

// Public returns the definition as users other than root may see it.
func (s ServiceSpec) Public() ServiceSpec {
	if s.Check != "" {
		s.Check = HiddenCheck
	}
	return s
}

// What `systemctl stop` on the holder does.
const (
	OnStopMove = "move" // a standby takes over
	OnStopWait = "wait" // the service stays on the holder, until a person starts it again
)

// UsedImage is the image of one part of a Compose project, or the package of a unit. All fields but Part and Name may be unknown.
type UsedImage struct {
	Part    string `json:"part"`
	Name    string `json:"name"`
	Tag     string `json:"tag,omitempty"`
	Version string `json:"version,omitempty"` // of its label
	Digest  string `json:"digest,omitempty"`  // the first digits
	Built   int64  `json:"built,omitempty"`   // in seconds since 1970
}

// ComposeProject says how a project is started. An empty field stands for the default of Compose.
type ComposeProject struct {
	Name      string   `json:"name,omitempty"`
	Files     []string `json:"files,omitempty"` // all of them, in order
	Directory string   `json:"directory,omitempty"`
	EnvFiles  []string `json:"env_files,omitempty"`
	Profiles  []string `json:"profiles,omitempty"`
	// User and Home are the values of $USER and of $HOME and "~" in the files.
	User string `json:"user,omitempty"`
	Home string `json:"home,omitempty"`
}

// ServiceOrder is the answer to GET /v1/services/NAME: all that the supervisor on this device follows.
type ServiceOrder struct {
	Spec    *ServiceSpec `json:"spec,omitempty"` // absent if the cluster has no such service
	Device  string       `json:"device"`         // ID of this device
	Drained bool         `json:"drained,omitempty"`
	Pin     uint64       `json:"pin,omitempty"` // as in Lock, if this device has the lock
	// Holder is the ID of the device that has the lock, and Token its token.
	Holder string `json:"holder,omitempty"`
	Token  uint64 `json:"token,omitempty"`
	// Shutdown says that the quorum ends with devices that shut down, so that the service is to stop.
	Shutdown bool `json:"shutdown,omitempty"`
	// Tag changes with the other fields. A call with ?after=TAG waits for that.
	Tag string `json:"tag"`
}

// Service is the state of a supervised service, or of a program under a plain lock.
type Service struct {
	Name    string `json:"name"`
	State   string `json:"state"`            // starting, running, failing, paused, stopping, stopped or unknown
	Detail  string `json:"detail,omitempty"` // the last error, or what the service waits for
	Cause   string `json:"cause,omitempty"`  // the code of Detail
	Subject string `json:"subject,omitempty"`
	// Device is the ID of the device that has the lock, and DeviceName its label.
	Device     string           `json:"device,omitempty"`
	DeviceName string           `json:"device_name,omitempty"`
	Token      uint64           `json:"token,omitempty"`
	Version    string           `json:"version,omitempty"` // of the packages or images on Device
	Pinned     bool             `json:"pinned,omitempty"`
	NoLease    string           `json:"no_lease,omitempty"`  // why Fast has no effect on Device
	Recovered  bool             `json:"recovered,omitempty"` // it runs well on Device after it has failed there
	Standbys   []Standby        `json:"standbys"`
	Warnings   []ServiceWarning `json:"warnings,omitempty"`
	Spec       *ServiceSpec     `json:"spec,omitempty"` // absent for a plain lock
}

// Standby is a device that has a service, and does not run it.
type Standby struct {
	Device     string        `json:"device"`
	DeviceName string        `json:"device_name"`
	Ready      bool          `json:"ready"`
	Reason     string        `json:"reason,omitempty"` // why it is not ready
	Cause      string        `json:"cause,omitempty"`  // the code of Reason
	Subject    string        `json:"subject,omitempty"`
	Failed     bool          `json:"failed,omitempty"` // the service has failed there
	Data       *DataProgress `json:"data,omitempty"`
	Version    string        `json:"version,omitempty"`
	// Differs names an older program or other configuration than the holder's. Such a standby goes last.
	Differs string `json:"differs,omitempty"`
}

// ServiceWarning is a fault of a service on one device that needs a person, but does not stop the service.
type ServiceWarning struct {
	DeviceName string `json:"device_name,omitempty"`
	Code       string `json:"code,omitempty"` // for programs; absent for most warnings
	Text       string `json:"text"`
	Next       string `json:"next,omitempty"`  // the command to type on that device
	Full       bool   `json:"full,omitempty"`  // the reason is a full disk
	Cause      string `json:"cause,omitempty"` // the code of Text
	Subject    string `json:"subject,omitempty"`
}

// WarningUnprotected is the code of the warning that a device runs a unit of the service without the lock.
const WarningUnprotected = "unprotected"

// WarningNoAddress is the code of the warning that a device cannot hold the virtual IP of the service.
const WarningNoAddress = "no_address"

// WarningNoPacketGate is the code of the warning that a device cannot drop the packets of the service after its lease.
const WarningNoPacketGate = "no_packet_gate"

// ProgramReport is the state of a lock's program on one device, as its wrapper or supervisor tells it.
type ProgramReport struct {
	State     string           `json:"state"` // standby, not_ready, starting, running, failing, paused or stopping
	Detail    string           `json:"detail,omitempty"`
	Cause     string           `json:"cause,omitempty"` // the code of Detail
	Subject   string           `json:"subject,omitempty"`
	Token     uint64           `json:"token,omitempty"`   // of the lock, while the wrapper has it
	Restart   bool             `json:"restart,omitempty"` // the program is to run all the time
	Data      *DataReport      `json:"data,omitempty"`
	Version   string           `json:"version,omitempty"`
	Differs   string           `json:"differs,omitempty"`   // as in Standby
	NoLease   string           `json:"no_lease,omitempty"`  // as in Service
	Recovered uint64           `json:"recovered,omitempty"` // the last token under which it ran well after it had failed
	Alone     bool             `json:"alone,omitempty"`     // it runs under a forced pin, which the cluster does not know
	Warnings  []ServiceWarning `json:"warnings,omitempty"`
	// Generation tells the agent whether a supervisor is older than itself.
	Generation int `json:"generation,omitempty"`
}

// The states of services and programs.
const (
	ServiceStarting = "starting"
	ServiceRunning  = "running"
	ServiceFailing  = "failing"
	ServicePaused   = "paused" // frozen until its device can renew the lease
	ServiceStopping = "stopping"
	ServiceStopped  = "stopped"
	ServiceUnknown  = "unknown" // this device hears no leader, or the leader does not hear the holder

	ProgramStandby  = "standby"
	ProgramNotReady = "not_ready"
)

// The headers of a call that the agent relays to a wrapper or supervisor.
const (
	HeaderCall = "Edgeraft-Call" // the number with which the program answers
	HeaderFrom = "Edgeraft-From" // ID of the calling device
)

// MaxRelayBytes is the size of the largest relayed request or answer.
const MaxRelayBytes = 256 << 10

// The error codes of services.
const (
	CodeUpgradeNeeded = "upgrade_needed" // 409: a member does not know this kind of change; not applied
	CodeLockPinned    = "lock_pinned"    // 409: the lock stays on its device until it is unpinned
	CodeNoAnswer      = "no_answer"      // 502: the program on the other device failed, or did not answer
)
