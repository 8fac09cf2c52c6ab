package compose

// The tables cover the schema of compose-go 2.15, which Compose 5.5 uses, and umask and use_service_name_alias of 2.18.
// A place is the path of an object in the resolved configuration. In it, "*" stands for a name that the user chooses,
// and a list stands for its items.

// fencedKeys has the keys with which Compose starts no process outside the control group of a part's container.
// A key that is no place itself is not looked into. It has a plain value, or only names that the user chooses,
// or it is for a command that edgeraft never runs, as build and develop are.
//
// The fence is no sandbox, so rights count as fenced: privileged, the namespaces of the host, and Docker's socket.
// post_start and pre_stop run inside the container. confine replaces cgroup_parent and both restart policies.
var fencedKeys = map[string]string{
	"": "configs include name networks secrets services version volumes",

	"services": "*",
	"services.*": `annotations attach blkio_config build cap_add cap_drop cgroup cgroup_parent command configs container_name
		cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset credential_spec
		depends_on deploy develop device_cgroup_rules devices dns dns_opt dns_search domainname entrypoint env_file
		environment expose extends external_links extra_hosts gpus group_add healthcheck hostname image init ipc isolation
		label_file labels links logging mac_address mem_limit mem_reservation mem_swappiness memswap_limit network_mode
		networks oom_kill_disable oom_score_adj pid pids_limit platform ports post_start pre_stop privileged profiles
		pull_policy pull_refresh_after read_only restart runtime scale secrets security_opt shm_size stdin_open
		stop_grace_period stop_signal storage_opt sysctls tmpfs tty ulimits umask use_api_socket user userns_mode uts
		volumes volumes_from working_dir`,

	"services.*.blkio_config":                   "device_read_bps device_read_iops device_write_bps device_write_iops weight weight_device",
	"services.*.blkio_config.device_read_bps":   "path rate",
	"services.*.blkio_config.device_read_iops":  "path rate",
	"services.*.blkio_config.device_write_bps":  "path rate",
	"services.*.blkio_config.device_write_iops": "path rate",
	"services.*.blkio_config.weight_device":     "path weight",

	// Only Swarm reads placement, rollback_config, update_config and generic_resources.
	"services.*.deploy":                                "endpoint_mode labels mode placement replicas resources restart_policy rollback_config update_config",
	"services.*.deploy.resources":                      "limits reservations",
	"services.*.deploy.resources.limits":               "cpus memory pids",
	"services.*.deploy.resources.reservations":         "cpus devices generic_resources memory",
	"services.*.deploy.resources.reservations.devices": deviceRequestKeys,

	"services.*.configs":         grantKeys,
	"services.*.credential_spec": "config file registry",
	"services.*.depends_on":      "*",
	"services.*.depends_on.*":    "condition required restart",
	"services.*.devices":         "permissions source target",
	"services.*.env_file":        "format path required",
	"services.*.extends":         "file service",
	"services.*.gpus":            deviceRequestKeys,
	"services.*.healthcheck":     "disable interval retries start_interval start_period test timeout",
	"services.*.logging":         "driver options",
	"services.*.networks":        "*",
	"services.*.networks.*":      "aliases driver_opts gw_priority interface_name ipv4_address ipv6_address link_local_ips mac_address priority use_service_name_alias",
	"services.*.ports":           "app_protocol host_ip mode name protocol published target",
	"services.*.post_start":      execKeys,
	"services.*.pre_stop":        execKeys,
	"services.*.secrets":         grantKeys,
	"services.*.ulimits":         "*",
	"services.*.ulimits.*":       "hard soft",
	"services.*.volumes":         "bind consistency image read_only source target tmpfs type volume",
	"services.*.volumes.bind":    "create_host_path propagation recursive selinux",
	"services.*.volumes.image":   "subpath",
	"services.*.volumes.tmpfs":   "mode size",
	"services.*.volumes.volume":  "labels nocopy subpath",

	"networks":               "*",
	"networks.*":             "attachable driver driver_opts enable_ipv4 enable_ipv6 external internal ipam labels name",
	"networks.*.ipam":        "config driver options",
	"networks.*.ipam.config": "aux_addresses gateway ip_range subnet",

	"volumes":   "*",
	"volumes.*": "driver driver_opts external labels name",
	"secrets":   "*",
	"secrets.*": providedKeys,
	"configs":   "*",
	"configs.*": providedKeys,
}

const (
	deviceRequestKeys = "capabilities count device_ids driver options"
	grantKeys         = "gid mode source target uid"
	execKeys          = "command environment privileged user working_dir"
	providedKeys      = "content driver driver_opts environment external file labels name template_driver"
)

// objection says what is wrong with a key.
type objection struct {
	reason string // continues a sentence that begins with the key
	// final is true if the project could not run even with --accept.
	final bool
}

// unfencedKeys has the other keys of the schema.
var unfencedKeys = map[string]objection{
	// Compose gives the container of the hook no cgroup_parent.
	"services.*.pre_start": {reason: "runs a container outside the fence, which may go on writing after a failover (a one-off container that the part awaits with depends_on is fenced)"},
	"services.*.provider":  {reason: "runs a plugin in place of a container, which edgeraft can neither fence nor watch", final: true},
	"services.*.models":    modelRunner,
	"models":               modelRunner,
}

var (
	modelRunner = objection{reason: "uses Docker's model runner, which is outside the fence, and which Compose leaves out of the configuration that edgeraft stores", final: true}
	unknownKey  = objection{reason: "is unknown to this version of edgeraft, so it may start something that goes on after a failover"}
)
