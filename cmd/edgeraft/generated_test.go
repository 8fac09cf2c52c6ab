package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/test/generated"
)

// Files that are made from the tables of settings and commands, and kept beside
// them, so that a reader of the repository and the package have them:
// `make generate` makes them anew.

// packaged is a device on which the package was installed.
var packaged = config.Host{Root: true, Name: "HOSTNAME"}

// settingNotes has the limits of the settings, and advice. They follow the help of a setting.
var settingNotes = map[string]string{
	"name":                       "The default is the host name. The cluster takes this name when the device joins. Later, use `edgeraft members rename`. Two devices may have the same name, since the cluster knows a device by its ID.",
	"cluster":                    "1 to 32 of a-z, 0-9 and -. The same on all devices of a cluster.",
	"data_dir":                   "The file system must support mmap and fsync. For a directory outside of /var/lib/edgeraft, the service also needs ReadWritePaths= (see docs/operate/devices.md).",
	"socket":                     "The socket has the group edgeraft and the mode 0660. Users and programs in this group can use it.",
	"key_file":                   "Mode 0600. `edgeraft init` and `edgeraft join` write this file. On a member it is only a copy, which the agent renews at its start. If only data_dir is set, the file is cluster.key in that directory.",
	"udp.listen":                 "Without an address, the agent listens on all addresses, IPv4 and IPv6. With port 0 the system chooses a port, and other devices can only find it by mDNS.",
	"udp.interfaces":             "This limits only mDNS discovery, which uses at most 8 interfaces. Packets to known devices take any interface.",
	"mqtt.keepalive":             "The agent chooses twice timing.heartbeat, but at least 2s, or 20s beside UDP.",
	"peers":                      "For networks without multicast. One device that belongs to the cluster is enough: it knows the others.",
	"discovery":                  "With off, only the devices in peers are tried.",
	"join":                       "auto: new devices with the invitation join by themselves for an hour after `edgeraft init`, and for 15 minutes after `edgeraft invite`. At other times, and with manual, they wait for `edgeraft members add ID`.",
	"bootstrap_expect":           "0, or 2 to 32. For devices that are flashed from one image, with the same number and the same invitation on all. With 3, power on at most 5 new devices before the cluster exists, or two clusters could start. Later devices join.",
	"max_voters":                 "1 to 9. Further devices also hold the shared state. One of them gets the vote of a device that dies.",
	"volatile_storage":           "On a tmpfs, or an overlay in memory, a device forgets acknowledged changes when it reboots. With demote, the status says so, and the device gives up its vote as long as the voters with a disk can form a quorum without it (see docs/reference/cluster-rules.md). allow is for experiments: the device keeps its vote, and the status names neither its data_dir nor its folders of --data.",
	"dead_after":                 "At least 4 times timing.election; the default grows to that. The silent device loses its vote only while most devices are alive and another device is ready. When it returns, it gets a vote again if one is free.",
	"timing.heartbeat":           "20ms to 1m. The same on all devices. Each heartbeat costs one packet to each device and one back. Above 1s, probes become rarer and timeouts grow with it (see docs/reference/cluster-rules.md).",
	"timing.election":            "At least twice timing.heartbeat. If the default is too short for that, it becomes three heartbeats, and at least 3s. The same on all devices. On a good network a dead leader is replaced earlier. Use a longer time if leaders that work are replaced.",
	"limits.command_bytes":       "Up to 1048576. The same on all devices.",
	"limits.log_bytes":           "At a quarter of this size, or earlier with many short jobs, a snapshot replaces the old part of the log. At the full size, changes are refused. While a device catches up from a snapshot, the log of the leader may exceed this size by that of the snapshot, and commands above 1 KiB wait if they outrun the device. If you raise it, also raise GOMEMLIMIT= of the service, and MemoryMax= on small devices.",
	"limits.watch_history_bytes": "A watcher that asks for older changes gets the error `compacted`.",
	"on_alarm":                   "Set it on every device. docs/operate/monitoring.md has examples.",
	"home_assistant":             "For example mqtt://USER:PASSWORD@192.168.1.10. Without a user here or in home_assistant_user, only a broker of mqtt.brokers gets a login: that of mqtt.user. Set it on every device. See docs/operate/monitoring.md.",
	"bridge.broker":              "The login is that of bridge.user, or else that in the URL, or else, for a broker of mqtt.brokers, that of mqtt.user. See docs/programs/bridge.md.",
	"home_assistant_user":        "It replaces a login in the URL, and mqtt.user.",
	"bridge.user":                "It replaces every other login. Without it and without bridge.broker, the bridge logs in as for home_assistant.",
	"udp.batches":                "Batches save processor time. If a network driver or a filter loses them, the agent sends single packets, and tries batches again after 2s to 10m. `edgeraft doctor` finds that fault, and false ends the tries.",
	"bridge.read":                "For example house/. The bridge is off until read, write or propose is set. They must be the same on all devices.",
}

func TestGenerated(t *testing.T) {
	generated.RestOfPage(t, "../../docs/reference/configuration.md", settingsSection())
	generated.File(t, "../../docs/reference/commands.md", string(commandsPage()))
	generated.File(t, "../../packaging/edgeraft.toml", string(defaultFile()))
	generated.File(t, "../../packaging/edgeraft.1", string(manPage(t)))
	for key := range settingNotes {
		if _, ok := config.FindSetting(key); !ok {
			t.Errorf("there is a note on %s, which is no setting", key)
		}
	}
}

// TestDefaultFile loads the packaged file as it is and with everything in it
// uncommented: both are the defaults.
func TestDefaultFile(t *testing.T) {
	file := string(defaultFile())
	var all strings.Builder
	for line := range strings.Lines(file) {
		if setting, commented := strings.CutPrefix(line, "#"); commented && strings.Contains(setting, " = ") && !strings.HasPrefix(setting, " ") {
			line = setting
		}
		all.WriteString(line)
	}
	want := config.Default(packaged)
	for name, text := range map[string]string{"as packaged": file, "uncommented": all.String()} {
		path := filepath.Join(t.TempDir(), "edgeraft.toml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, origins, err := config.Load(config.Source{Host: packaged, File: path})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, s := range config.Settings {
			if s.Text(&got) != s.Text(&want) {
				t.Errorf("%s: %s is %q, want %q", name, s.Key, s.Text(&got), s.Text(&want))
			}
		}
		if set := len(origins); name == "as packaged" && set != 0 || name != "as packaged" && set != len(config.Settings) {
			t.Errorf("%s: the file sets %d of %d settings", name, set, len(config.Settings))
		}
	}
}

// tomlValue is a setting's value as the file has it.
func tomlValue(s config.Setting, c *config.Config) string {
	switch p := s.Field(c).(type) {
	case *int:
		return fmt.Sprint(*p)
	case *bool:
		return fmt.Sprint(*p)
	case *[]string:
		items := make([]string, len(*p))
		for i, item := range *p {
			items[i] = fmt.Sprintf("%q", item)
		}
		return "[" + strings.Join(items, ", ") + "]"
	}
	return fmt.Sprintf("%q", s.Text(c))
}

// defaultFile has no table headers, so a line means the same wherever it is added.
func defaultFile() []byte {
	var out bytes.Buffer
	out.WriteString("# Configuration of the edgeraft agent. Each setting is shown with its default.\n" +
		"# To change one, remove its # or add a line at the end, and restart the agent:\n" +
		"#   sudo systemctl restart edgeraft\n")
	defaults := config.Default(packaged)
	for _, s := range config.Settings {
		out.WriteString("\n")
		for _, line := range wrapped(sentence(s.Help)+" "+settingNotes[s.Key], 76) {
			fmt.Fprintf(&out, "# %s\n", line)
		}
		fmt.Fprintf(&out, "#%s = %s\n", s.Key, tomlValue(s, &defaults))
	}
	return out.Bytes()
}

func sentence(text string) string {
	text = strings.TrimSuffix(text, ".") + "."
	first, _, _ := strings.Cut(text, " ")
	if strings.ContainsAny(first, ":,") || strings.HasPrefix(text, first+" or ") {
		return text // it begins with a value
	}
	return capitalised(text)
}

func settingsSection() string {
	var out bytes.Buffer
	out.WriteString("\n## Settings\n")
	defaults := config.Default(packaged)
	for _, s := range config.Settings {
		fmt.Fprintf(&out, "\n### %s\n\n%s", s.Key, sentence(s.Help))
		if note := settingNotes[s.Key]; note != "" {
			out.WriteString(" " + note)
		}
		if value := tomlValue(s, &defaults); value != `""` && value != "[]" {
			fmt.Fprintf(&out, " Default: `%s`.", value)
		}
		out.WriteString("\n")
	}
	return out.String()
}

// roff escapes text for a man page.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "`", "").Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		text = `\&` + text
	}
	return text
}

func manPage(t *testing.T) []byte {
	var out bytes.Buffer
	p := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	p(".\\\" Made from the tables of commands and settings: make generate")
	p(".TH EDGERAFT 1 \"\" edgeraft \"User Commands\"\n.SH NAME\nedgeraft \\- share state and fail services over between small devices")
	p(".SH SYNOPSIS\n.B edgeraft\n.I command\n.RI [ flags ]\n.SH DESCRIPTION")
	p("With edgeraft, programs on a few small devices propose changes, and watch the committed ones in the same order, as long as more than half of the voting devices are alive. " +
		"It also runs a service on one of the devices. If that device dies, another one takes over. " +
		"A device that loses the quorum stops the service before another one may start it. The guarantees in the manual list the rare exceptions. " +
		"The agent runs as the service edgeraft on each device. On the first one,\n.B edgeraft init\n" +
		"starts the cluster and prints the invitation. The others join with\n.BR \"edgeraft join\" .")
	p(".SH COMMANDS\nFlags may stand before, between and after the arguments.")
	p("%s", roff(dashNote))
	p("%s", roff(memberNote))
	p("%s", roff(keyNote))
	for i := range commands {
		c := &commands[i]
		p(".SS %s", roff(strings.TrimSpace("edgeraft "+c.name+" "+c.args)))
		p("%s", roff(sentence(c.summary)))
		for line := range strings.SplitSeq(c.details, "\n") {
			if line != "" {
				p("%s", roff(line))
			}
		}
		for _, row := range c.flagRows() {
			p(".TP\n.B %s\n%s", roff(row.name), roff(sentence(row.text)))
		}
		if common := c.commonFlags(); common != "" && c.name != "run" {
			p(".PP\n%s", roff(common))
		}
		p(".PP\nExample:\n.PP\n.nf\n.RS")
		for line := range strings.SplitSeq(c.example, "\n") {
			p("%s", roff(line))
		}
		p(".RE\n.fi")
	}
	p(".SH SETTINGS\nIn the file, here by their names, in the environment or as flags of\n.BR \"edgeraft run\" .")
	defaults := config.Default(packaged)
	for _, s := range config.Settings {
		p(".TP\n.B %s\n%s", roff(s.Key), roff(sentence(s.Help)+" "+settingNotes[s.Key]))
		p("%s", roff(fmt.Sprintf("Default: %s; %s, --%s.", tomlValue(s, &defaults), s.EnvName(), s.FlagName())))
	}
	p(".SH EXIT STATUS\n0 done, 1 the answer is no, 2 wrong usage or configuration, 3 the agent can't be reached.")
	p(".SH FILES\n.TP\n.I /etc/edgeraft/edgeraft.toml\nThe configuration.\n.TP\n.I /var/lib/edgeraft/cluster.key\nThe invitation. Secret.")
	p(".TP\n.I /var/lib/edgeraft\nThe database.\n.TP\n.I /run/edgeraft/edgeraft.sock\nThe socket, for members of the group edgeraft.")
	p(".SH SEE ALSO\n.BR systemctl (1),\n.I /usr/share/doc/edgeraft")
	return out.Bytes()
}

// TestEveryCommandInManPage guards against a page that is generated, but empty.
func TestEveryCommandInManPage(t *testing.T) {
	page := string(manPage(t))
	for i := range commands {
		if !strings.Contains(page, ".SS "+roff("edgeraft "+commands[i].name)) {
			t.Errorf("the command %s is not in the man page", commands[i].name)
		}
	}
	var out bytes.Buffer
	if code := run(context.Background(), []string{"help"}, nil, &out, &out, nil); code != exitDone {
		t.Fatal(out.String())
	}
}
