package compose

import (
	"encoding/json"
	"strings"
)

const (
	maxConfigBytes   = 1 << 20 // of a file of the user
	maxAcceptedBytes = 2 << 20 // of the stored configuration
)

// Labels of containers.
const (
	labelProject   = "com.docker.compose.project"
	labelPart      = "com.docker.compose.service"
	labelNumber    = "com.docker.compose.container-number"
	labelOneOff    = "com.docker.compose.oneoff"
	labelHook      = "com.docker.compose.hook"
	labelFiles     = "com.docker.compose.project.config_files"
	labelDirectory = "com.docker.compose.project.working_dir"
	labelEnvFiles  = "com.docker.compose.project.environment_file"
	labelValue     = "edgeraft.value" // of a secret or config that comes from a variable
	labelService   = "edgeraft.service"
	labelRestart   = "edgeraft.restart" // the user's restart policy
)

// config has the parts of a resolved configuration that this package reads.
type config struct {
	Name             string
	Services         map[string]part
	Volumes          map[string]volume
	Networks         map[string]network
	Secrets, Configs map[string]provided

	unfenced Keys
}

// provided is a secret or a config of a project.
type provided struct {
	File        string
	Content     string
	Environment string // the name of the variable with its content
	Labels      map[string]string
}

// grant gives a part a secret or a config.
type grant struct{ Source, Target string }

// unescape undoes the doubled dollar signs of a resolved configuration.
func unescape(text string) string { return strings.ReplaceAll(text, "$$", "$") }

// escape is the reverse of unescape.
func escape(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// part is a service in the sense of Compose.
type part struct {
	Image               string
	Build               any // nil unless Compose can build the image
	Platform            string
	User                string
	Command, Entrypoint []string
	Environment         map[string]*string // nil for a variable without a value
	Profiles            []string
	CgroupParent        string `json:"cgroup_parent"`
	NetworkMode         string `json:"network_mode"`
	PID, IPC            string
	ContainerName       string   `json:"container_name"`
	VolumesFrom         []string `json:"volumes_from"`
	Secrets, Configs    []grant
	Ports               []struct {
		Published any // a text, or a number before Compose 2.3
		Target    int
		Protocol  string
	}
	Networks    map[string]attachment
	Labels      map[string]string
	DependsOn   map[string]dependency    `json:"depends_on"`
	PreStart    []struct{ Image string } `json:"pre_start"`
	PostStart   []struct{}               `json:"post_start"`
	StopGrace   string                   `json:"stop_grace_period"`
	Devices     []device
	Privileged  bool
	DeviceRules []string `json:"device_cgroup_rules"`
	Scale       *int
	Deploy      struct{ Replicas *int }
	Volumes     []struct {
		Type, Source, Target string
		ReadOnly             bool `json:"read_only"`
	}
}

// dependency is an entry of depends_on.
type dependency struct {
	Condition string
	Required  *bool // nil is true
}

// idle reports whether a part is to have no container.
func (p part) idle() bool {
	return (p.Scale != nil && *p.Scale == 0) || (p.Deploy.Replicas != nil && *p.Deploy.Replicas == 0)
}

// device is the path of a device file on the host.
type device string

// UnmarshalJSON reads both forms that versions of Compose print: "HOST:CONTAINER", and an object.
func (d *device) UnmarshalJSON(b []byte) error {
	var long struct{ Source string }
	if json.Unmarshal(b, &long) != nil {
		var short string
		if err := json.Unmarshal(b, &short); err != nil {
			return err
		}
		long.Source, _, _ = strings.Cut(short, ":")
	}
	*d = device(long.Source)
	return nil
}
