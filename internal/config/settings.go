package config

import "strings"

// Setting is one setting. The table Settings drives the configuration file, the environment, the
// flags, the help and the checks. So a new setting needs only one row, and its default in Default.
type Setting struct {
	Key   string // as in the configuration file: "udp.listen"
	Help  string // one line
	Field func(*Config) any
	check func(*Config) error
}

// Settings has every setting of this version. The Field functions return *string, *int, *bool,
// *time.Duration or *[]string.
var Settings = []Setting{
	{"name", "name of this device, for people", func(c *Config) any { return &c.Name }, checkName},
	{"cluster", "name of the cluster", func(c *Config) any { return &c.Cluster }, checkCluster},
	{"data_dir", "directory of the database", func(c *Config) any { return &c.DataDir }, checkDataDir},
	{"socket", "path of the agent's Unix socket", func(c *Config) any { return &c.Socket }, checkSocket},
	{"key_file", "file that holds the invitation", func(c *Config) any { return &c.KeyFile }, checkKeyFile},
	{"transports", "how the devices send packets to each other: udp, mqtt, or both", func(c *Config) any { return &c.Transports }, checkTransports},
	{"udp.listen", "address:port for UDP", func(c *Config) any { return &c.UDP.Listen }, checkListen},
	{"udp.interfaces", "network interfaces on which devices are searched (none: all)", func(c *Config) any { return &c.UDP.Interfaces }, checkInterfaces},
	{"udp.batches", "let the kernel send and receive many UDP packets at once", func(c *Config) any { return &c.UDP.Batches }, checkNothing},
	{"mqtt.brokers", "URLs of MQTT 5 brokers, tried in this order: mqtt://HOST:1883, mqtts://HOST:8883, ws://HOST/PATH, wss://HOST/PATH", func(c *Config) any { return &c.MQTT.Brokers }, checkBrokers},
	{"mqtt.user", "user name at the broker", func(c *Config) any { return &c.MQTT.User }, checkMQTTUser},
	{"mqtt.password_file", "file with the password for the broker, mode 0600", func(c *Config) any { return &c.MQTT.PasswordFile }, checkPasswordFile},
	{"mqtt.ca_file", "file with the certificates (PEM) that the broker's certificate is checked with (none: those of the system)", func(c *Config) any { return &c.MQTT.CAFile }, checkCAFile},
	{"mqtt.cert_file", "file with this device's certificate (PEM) for the broker", func(c *Config) any { return &c.MQTT.CertFile }, checkCertFile},
	{"mqtt.key_file", "file with the private key (PEM) of mqtt.cert_file, mode 0600", func(c *Config) any { return &c.MQTT.KeyFile }, checkCertKeyFile},
	{"mqtt.expiry_warning", "time before its end from which a certificate is a finding, but at most a quarter of its life (0s: never)", func(c *Config) any { return &c.MQTT.ExpiryWarning }, checkExpiryWarning},
	{"mqtt.keepalive", "keep-alive interval of the connection to the broker (0s: chosen by the agent)", func(c *Config) any { return &c.MQTT.KeepAlive }, checkKeepAlive},
	{"peers", "addresses (host or host:port) of other devices, if the search does not find them", func(c *Config) any { return &c.Peers }, checkPeers},
	{"discovery", "search for devices on the local network: mdns or off", func(c *Config) any { return &c.Discovery }, oneOf(func(c *Config) string { return c.Discovery }, discoveryMDNS, DiscoveryOff)},
	{"join", "auto or manual", func(c *Config) any { return &c.Join }, oneOf(func(c *Config) string { return c.Join }, joinAuto, JoinManual)},
	{"bootstrap_expect", "number of new devices that start a cluster together (0: edgeraft init starts it)", func(c *Config) any { return &c.BootstrapExpect }, checkBootstrapExpect},
	{"max_voters", "largest number of voters, an odd number", func(c *Config) any { return &c.MaxVoters }, checkMaxVoters},
	{"dead_after", "time after which another device gets the vote of a silent one (0s: never)", func(c *Config) any { return &c.DeadAfter }, checkDeadAfter},
	{"volatile_storage", "what happens if data_dir or a folder of --data lies in memory: demote or allow", func(c *Config) any { return &c.VolatileStorage }, oneOf(func(c *Config) string { return c.VolatileStorage }, volatileDemote, VolatileAllow)},
	{"timing.heartbeat", "time between two heartbeats of the leader", func(c *Config) any { return &c.Timing.Heartbeat }, checkHeartbeat},
	{"timing.election", "time after which a silent leader is replaced, at the latest", func(c *Config) any { return &c.Timing.Election }, checkElection},
	{"limits.command_bytes", "largest command or value in bytes", func(c *Config) any { return &c.Limits.CommandBytes }, checkCommandBytes},
	{"limits.log_bytes", "largest log in memory, in bytes", func(c *Config) any { return &c.Limits.LogBytes }, checkLogBytes},
	{"limits.watch_history_bytes", "bytes of past changes that are kept for watchers", func(c *Config) any { return &c.Limits.WatchHistoryBytes }, checkHistoryBytes},
	{"on_alarm", "program that runs when a person is needed, and again when the problem is over", func(c *Config) any { return &c.OnAlarm }, checkOnAlarm},
	{"home_assistant", "URL of the MQTT broker through which Home Assistant shows devices and services", func(c *Config) any { return &c.HomeAssistant }, checkHomeAssistant},
	{"home_assistant_user", "user name at the broker of home_assistant", func(c *Config) any { return &c.HomeAssistantLogin.User }, checkHomeUser},
	{"home_assistant_password_file", "file with the password of home_assistant_user, mode 0600", func(c *Config) any { return &c.HomeAssistantLogin.PasswordFile }, checkHomePassword},
	{"bridge.broker", "URL of the MQTT broker at which clients read and change keys (none: that of home_assistant)", func(c *Config) any { return &c.Bridge.Broker }, checkBridgeBroker},
	{"bridge.user", "user name at the broker of the bridge", func(c *Config) any { return &c.Bridge.Login.User }, checkBridgeUser},
	{"bridge.password_file", "file with the password of bridge.user, mode 0600", func(c *Config) any { return &c.Bridge.Login.PasswordFile }, checkBridgePassword},
	{"bridge.read", "prefixes of the keys that appear at the broker", func(c *Config) any { return &c.Bridge.Read }, checkBridgeRead},
	{"bridge.write", "prefixes of the keys that clients of the broker may change", func(c *Config) any { return &c.Bridge.Write }, checkBridgeWrite},
	{"bridge.propose", "let clients of the broker send and receive commands", func(c *Config) any { return &c.Bridge.Propose }, checkNothing},
	{"metrics.listen", "loopback address:port that serves /metrics, /healthz and /readyz without a token", func(c *Config) any { return &c.MetricsListen }, checkMetricsListen},
	{"log.level", "debug, info, warn or error", func(c *Config) any { return &c.LogLevel }, oneOf(func(c *Config) string { return c.LogLevel }, "debug", "info", "warn", "error")},
}

// FindSetting returns the setting with a key.
func FindSetting(key string) (Setting, bool) {
	for _, s := range Accepted() {
		if s.Key == key {
			return s, true
		}
	}
	return Setting{}, false
}

// EnvName returns the environment variable of a setting, such as EDGERAFT_UDP_LISTEN.
func (s Setting) EnvName() string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(s.Key, ".", "_"))
}

// FlagName returns the flag of a setting without dashes at its start, such as udp-listen.
func (s Setting) FlagName() string {
	return strings.NewReplacer(".", "-", "_", "-").Replace(s.Key)
}

// Nearest returns the most similar candidate. It returns "" if more than a third of the name
// differs, because such a name is hardly a typing error.
func Nearest(name string, candidates []string) string {
	best, bestDistance := "", len(name)/3+1
	for _, c := range candidates {
		if d := editDistance(name, c); d < bestDistance {
			best, bestDistance = c, d
		}
	}
	return best
}

// maxCompared bounds the work of editDistance. Every known name is shorter.
const maxCompared = 64

// editDistance counts the bytes to add, remove, replace or swap with a neighbour. Names longer than
// maxCompared count as completely different.
func editDistance(a, b string) int {
	if len(a) > maxCompared || len(b) > maxCompared {
		return max(len(a), len(b))
	}
	var older, last []int // the rows for a[:i-2] and a[:i-1]
	for i := range len(a) + 1 {
		row := make([]int, len(b)+1)
		for j := range row {
			if i == 0 || j == 0 {
				row[j] = i + j
				continue
			}
			row[j] = min(row[j-1], last[j], last[j-1]) + 1
			if a[i-1] == b[j-1] {
				row[j] = last[j-1]
			} else if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], older[j-2]+1)
			}
		}
		older = last
		last = row
	}
	return last[len(b)]
}
