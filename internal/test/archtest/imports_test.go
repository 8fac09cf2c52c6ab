package archtest

import (
	"slices"
	"strings"
)

// row lists the allowed imports of a package.
type row struct {
	ours    []string // packages of this module; "*" for all
	modules []string // third-party modules
	tests   []string // third-party modules for the tests of the package only
	notStd  []string // forbidden packages of the standard library, including their subpackages
}

// mayImport has every package of the module. ARCHITECTURE.md explains the layers. The adapters
// (boltlog, udpcomms, mqttcomms, discovery) import neither each other nor the driver raft/server.
// Only the agent and the example connect them.
var mayImport = map[string]row{
	"agent":                 {ours: []string{"app/api", "app/client", "app/envelope", "internal/agent", "internal/config", "internal/seal", "internal/sys/appstate", "internal/sys/jsonstate", "raft"}},
	"app":                   {ours: []string{"internal/sys/bulk", "app/access", "internal/sys/format", "app/api", "app/backup", "app/envelope", "app/kv", "app/lock", "app/object", "app/queue", "internal/sys/filelock", "raft"}, modules: []string{"golang.org/x/net", "golang.org/x/sync", "golang.org/x/sys"}, tests: []string{"github.com/getkin/kin-openapi"}},
	"app/access":            {ours: []string{"app/kv", "app/lock"}},
	"app/api":               {ours: []string{"internal/sys/parse"}},
	"app/backup":            {},
	"app/client":            {ours: []string{"internal/sys/bulk", "app/api"}},
	"app/client/held":       {ours: []string{"app/api", "app/client", "app/lock", "raft"}, modules: []string{"golang.org/x/sys"}},
	"app/client/replicated": {ours: []string{"app/api", "app/client", "internal/sys/appstate", "internal/sys/jsonstate", "raft"}},
	"app/envelope":          {ours: []string{"raft", "raft/wire"}},
	"app/kv":                {ours: []string{"raft", "raft/wire"}},
	"app/lock":              {ours: []string{"app/envelope", "raft", "raft/wire"}},
	"app/object":            {ours: []string{"app/kv", "app/lock", "raft", "raft/wire"}},
	"app/queue":             {ours: []string{"app/kv", "app/lock", "raft", "raft/wire"}},
	"app/once":              {ours: []string{"app/envelope", "raft"}},
	"app/restore":           {ours: []string{"app/envelope"}},
	"app/kv/kvtest":         {ours: []string{"app/kv", "raft"}, modules: []string{"github.com/anishathalye/porcupine"}}, // for tests only
	// The module bench has measurements only.
	"bench/agents":  {ours: []string{"app/api", "app/client", "integration/lab", "internal/test/clustertest", "internal/test/powercut"}},
	"bench/cluster": {modules: []string{"go.etcd.io/etcd/client/v3", "google.golang.org/grpc"}},
	"bench/figures": {},
	"bench/locks":   {modules: []string{"golang.org/x/sys"}},
	"bench/queue":   {modules: []string{"github.com/nats-io/nats.go", "golang.org/x/sys"}},
	"bench/storage": {modules: []string{"github.com/hashicorp", "go.etcd.io/etcd/server/v3", "go.etcd.io/raft/v3", "go.uber.org/zap", "golang.org/x/sys"}},
	"boltlog":       {ours: []string{"internal/identity", "internal/sys/filelock", "internal/sys/smallfile", "raft", "raft/wire"}, modules: []string{"go.etcd.io/bbolt", "golang.org/x/sys"}},
	"cmd/edgeraft": {ours: []string{
		"internal/sys/idle", "app/access", "internal/grants", "internal/sys/safepath", "internal/data/replica", "internal/data/saved/history",
		"internal/data/export", "internal/data/intake", "internal/sys/spool",
		"internal/sys/executable", "internal/sys/parse", "app/api", "app/backup", "app/client", "app/client/held", "app/envelope", "app/kv", "app/lock", "app/object", "app/queue", "boltlog", "discovery",
		"internal/agent",
		"internal/config",
		"internal/monitor/diagnosis", "internal/monitor/doctor",
		"internal/data/filesync",
		"internal/service/vip",
		"internal/monitor/health",
		"internal/service", "internal/service/control", "internal/service/install", "internal/service/replication", "internal/service/runner",
		"internal/service/supervisor",
		"internal/sys/release",
		"internal/seal", "internal/sys/smallfile",
		"internal/sys/format",
		"internal/compat/unit",
		"internal/sys/qr", "internal/monitor/web",
		"raft",
	}, modules: []string{"golang.org/x/sys", "golang.org/x/term"}},
	"comms":                      {ours: []string{"internal/sys/bulk", "internal/seal", "raft", "raft/wire"}},
	"comms/linktest":             {ours: []string{"comms", "raft"}}, // for tests only
	"discovery":                  {ours: []string{"raft"}, modules: []string{"github.com/grandcat/zeroconf", "github.com/miekg/dns"}},
	"examples/bankteller":        {ours: []string{"*"}},
	"examples/bankteller/client": {ours: []string{"app/api", "app/client"}},
	"examples/bankteller/teller": {ours: []string{"raft"}},
	"examples/embed":             {ours: []string{"agent", "raft"}},                                                                                                                                       // a module of its own
	"integration":                {modules: []string{"github.com/miekg/dns", "go.etcd.io/bbolt", "golang.org/x/sys"}, tests: []string{"github.com/eclipse/paho.golang", "github.com/getkin/kin-openapi"}}, // tests only
	"integration/browser":        {ours: []string{"internal/test/testenv"}},                                                                                                                               // for tests only
	"integration/guest":          {},                                                                                                                                                                      // tests only
	"integration/lab":            {ours: []string{"internal/test/powercut", "internal/test/testenv"}, modules: []string{"golang.org/x/sys"}},
	"integration/runs":           {modules: []string{"golang.org/x/sys"}}, // for tests only
	"integration/systemd":        {},                                      // tests only
	"internal/monitor/card":      {ours: []string{"app/api", "internal/sys/storage"}, modules: []string{"golang.org/x/sys"}},
	"internal/agent":             {ours: []string{"internal/sys/storage", "*"}, modules: []string{"github.com/coreos/go-systemd/v22", "golang.org/x/sync", "golang.org/x/sys"}},
	"internal/service/runner":    {ours: []string{"internal/sys/idle", "app/api", "app/client", "app/client/held", "app/lock", "internal/data/replica/takeover", "internal/service", "internal/service/lease", "internal/service/silence", "internal/service/vip", "internal/sys/executable", "internal/sys/proctree", "internal/sys/tick", "raft"}, modules: []string{"github.com/coreos/go-systemd/v22", "golang.org/x/sys"}},
	"internal/compat/firstrelease": {ours: []string{
		"app/backup", "app/envelope", "app/kv", "app/lock", "boltlog", "raft", "raft/wire",
	}},
	"internal/service":            {ours: []string{"internal/sys/lazy", "app/access", "internal/grants", "app/api", "app/lock", "internal/data/replica/tree", "internal/service/conffile", "internal/service/profile", "internal/sys/filelock", "internal/sys/format", "internal/sys/parse", "internal/sys/smallfile"}},
	"internal/service/catalog":    {ours: []string{"internal/sys/bulk", "app", "app/api", "app/lock", "internal/service", "raft"}},
	"internal/service/compose":    {ours: []string{"internal/sys/lazy", "app/api", "internal/service", "internal/service/conffile", "internal/service/profile", "internal/sys/command", "internal/sys/execwatch", "internal/sys/format", "internal/sys/proctree", "internal/sys/smallfile"}},
	"internal/service/conffile":   {ours: []string{"internal/sys/safepath", "internal/data/replica/tree", "internal/service/profile", "internal/sys/mounts", "internal/sys/smallfile"}, modules: []string{"golang.org/x/sys"}},
	"internal/grants":             {ours: []string{"app/access", "internal/sys/command", "internal/sys/smallfile"}, modules: []string{"github.com/BurntSushi/toml"}},
	"internal/absence":            {ours: []string{"raft"}},
	"internal/sys/appstate":       {},
	"internal/sys/bulk":           {},
	"internal/sys/jsonstate":      {},
	"internal/sys/idle":           {ours: []string{"internal/sys/tick"}, modules: []string{"golang.org/x/sys"}},
	"internal/sys/lazy":           {},
	"internal/sys/knock":          {},
	"internal/sys/storage":        {ours: []string{"internal/sys/mounts", "internal/sys/safepath"}, modules: []string{"golang.org/x/sys"}},
	"internal/sys/mounts":         {},
	"internal/sys/safepath":       {modules: []string{"golang.org/x/sys"}},
	"internal/service/places":     {ours: []string{"internal/sys/lazy", "internal/service", "internal/sys/dpkg", "internal/sys/format", "internal/sys/mounts", "internal/sys/smallfile"}},
	"internal/service/control":    {ours: []string{"app/api", "app/client", "internal/service"}},
	"internal/service/fetch":      {ours: []string{"internal/sys/safepath", "internal/service", "internal/service/compose"}},
	"internal/service/fence":      {ours: []string{"app/client/held", "internal/service", "internal/service/lease", "internal/service/silence", "internal/sys/proctree", "raft"}, modules: []string{"golang.org/x/sys"}},
	"internal/service/install":    {ours: []string{"internal/grants", "internal/sys/mounts", "internal/sys/storage", "internal/sys/safepath", "app/api", "app/client", "internal/compat/unit", "internal/data/filesync", "internal/data/replica", "internal/data/replica/store", "internal/data/replica/tree", "internal/service", "internal/service/compose", "internal/service/conffile", "internal/service/control", "internal/service/fence", "internal/service/fetch", "internal/service/places", "internal/service/profile", "internal/service/runner", "internal/service/systemd", "internal/service/vip", "internal/sys/format", "internal/sys/parse", "internal/sys/smallfile"}},
	"internal/service/supervisor": {ours: []string{"internal/sys/idle", "internal/sys/mounts", "app/api", "app/client", "app/client/held", "app/lock", "internal/data/filesync", "internal/data/replica/store", "internal/data/replica/tree", "internal/service", "internal/service/compose", "internal/service/conffile", "internal/service/fence", "internal/service/fetch", "internal/service/places", "internal/service/profile", "internal/service/replication", "internal/service/runner", "internal/service/silence", "internal/service/systemd", "internal/service/vip", "internal/sys/command", "internal/sys/dpkg", "internal/sys/format", "internal/sys/knock", "internal/sys/smallfile", "internal/sys/tick", "raft"}, modules: []string{"github.com/coreos/go-systemd/v22"}},
	"internal/service/systemd":    {ours: []string{"internal/sys/lazy", "internal/service", "internal/service/conffile", "internal/service/fence", "internal/service/profile", "internal/sys/command", "internal/sys/dpkg", "internal/sys/proctree", "internal/sys/smallfile"}, modules: []string{"github.com/godbus/dbus/v5"}},
	"internal/sys/command":        {},
	"internal/sys/dpkg":           {ours: []string{"internal/sys/command"}, modules: []string{"golang.org/x/sys"}},
	"internal/service/silence":    {ours: []string{"raft"}, modules: []string{"golang.org/x/sys"}},
	"internal/service/profile":    {ours: []string{"internal/sys/lazy"}},
	"internal/peercall":           {ours: []string{"internal/sys/bulk", "raft"}},
	"internal/compat/unit":        {ours: []string{"internal/service", "internal/sys/proctree"}, modules: []string{"golang.org/x/sys"}},
	"internal/sys/release":        {},
	"internal/config":             {ours: []string{"app/access", "internal/sys/parse", "internal/sys/format", "internal/bridge", "mqttcomms", "raft"}, modules: []string{"github.com/BurntSushi/toml"}},
	"internal/sys/parse":          {},
	"internal/sys/executable":     {},
	"internal/sys/filelock":       {},
	"internal/sys/tick":           {},
	"internal/sys/format":         {},
	// Doctor uses the adapters for its checks, but does not connect them.
	"internal/monitor/doctor":  {ours: []string{"internal/sys/storage", "internal/sys/executable", "app/api", "discovery", "internal/service", "internal/service/fence", "internal/service/silence", "internal/sys/format", "mqttcomms", "raft", "udpcomms"}, modules: []string{"golang.org/x/sys"}},
	"internal/data/filestatus": {},
	"internal/data/filesync":   {ours: []string{"internal/sys/safepath", "app/api", "app/client", "internal/data/filestatus"}, modules: []string{"golang.org/x/sys"}},
	"internal/service/vip":     {modules: []string{"golang.org/x/sys"}},
	"internal/sys/execwatch":   {ours: []string{"internal/sys/smallfile"}, modules: []string{"golang.org/x/sys"}},
	"internal/sys/proctree":    {modules: []string{"golang.org/x/sys"}},
	"internal/test/archtest":   {},
	"internal/identity":        {ours: []string{"raft"}},
	"internal/sys/qr":          {modules: []string{"rsc.io/qr"}},
	"internal/test/testenv":    {},                                                  // for tests only
	"internal/test/powercut":   {modules: []string{"github.com/hanwen/go-fuse/v2"}}, // for tests only
	"internal/sys/smallfile":   {},
	"internal/seal":            {ours: []string{"internal/sys/parse", "internal/identity", "internal/sys/smallfile", "raft"}, modules: []string{"github.com/flynn/noise", "github.com/tailscale/wireguard-go/tsasm"}},
	"mqttcomms": {ours: []string{"internal/sys/parse", "internal/sys/smallfile", "raft"}, modules: []string{"github.com/eclipse/paho.golang", "golang.org/x/net"},
		tests: []string{"github.com/mochi-mqtt/server/v2"}},
	"internal/bridge":          {ours: []string{"app/access", "app/api", "app/client", "app/kv", "internal/monitor/health", "internal/service", "internal/sys/release", "mqttcomms"}, modules: []string{"golang.org/x/sync"}, tests: []string{"github.com/mochi-mqtt/server/v2"}},
	"internal/monitor/history": {ours: []string{"internal/service", "app/api", "internal/sys/format", "raft"}},
	"internal/monitor/web":     {ours: []string{"internal/service", "app", "app/api", "internal/monitor/history", "raft"}, modules: []string{"golang.org/x/net"}},
	"internal/monitor/health":  {ours: []string{"internal/sys/lazy", "app/api", "internal/data/filestatus", "internal/monitor/card", "internal/service", "internal/sys/format"}},
	"internal/service/lease": {ours: []string{"app/api", "app/lock", "raft"}, notStd: []string{
		"context", "crypto/rand", "io", "log", "math/rand", "net", "os", "sync", "syscall", "time",
	}},
	"raft": {notStd: []string{
		"context", "crypto/rand", "io", "log", "math/rand", "net", "os", "sync", "syscall", "time",
	}},
	"raft/rafttest":        {ours: []string{"app/envelope", "app/kv", "app/kv/kvtest", "app/lock", "app/object", "app/queue", "app/api", "internal/service/lease", "raft"}}, // for tests only
	"raft/server":          {ours: []string{"raft"}},
	"raft/rafttest/memory": {ours: []string{"raft"}}, // for tests only
	"raft/wire":            {ours: []string{"raft"}, modules: []string{"github.com/fxamacker/cbor/v2"}},
	"udpcomms":             {ours: []string{"raft"}, modules: []string{"golang.org/x/sys"}},

	"internal/data/export": {ours: []string{"internal/data/replica/archive", "internal/data/replica/tree", "internal/sys/spool"}},
	"internal/data/intake": {ours: []string{"internal/data/saved/history", "internal/data/replica/archive", "internal/data/replica/tree", "internal/sys/format", "internal/sys/memory", "internal/sys/storage"}, modules: []string{"golang.org/x/sys"}},
	"internal/sys/spool":   {ours: []string{"internal/sys/format", "internal/sys/memory", "internal/sys/safepath", "internal/sys/storage"}, modules: []string{"golang.org/x/sys"}},

	"internal/service/replication": {ours: []string{"internal/sys/storage", "internal/sys/safepath", "app/api", "app/client", "internal/data/filesync", "internal/data/replica", "internal/data/replica/capture", "internal/data/replica/store", "internal/data/replica/takeover", "internal/data/replica/tree", "internal/service", "internal/service/runner", "internal/sys/command", "internal/sys/parse", "internal/sys/proctree"}},

	"internal/test/clustertest": {ours: []string{"app/api", "app/client", "integration/lab"}}, // for tests only

	"internal/trust":         {ours: []string{"internal/seal", "internal/sys/smallfile", "raft"}},
	"internal/monitor/alarm": {ours: []string{"internal/sys/lazy", "app/api", "internal/monitor/health", "internal/service", "internal/sys/executable", "internal/sys/smallfile"}},
	// Diagnosis opens the log only to inspect it.
	"internal/monitor/diagnosis": {ours: []string{"app/api", "app/client", "boltlog", "internal/config", "internal/monitor/card", "internal/monitor/doctor", "internal/monitor/health", "internal/seal", "internal/service/systemd", "internal/sys/smallfile"}},

	"internal/data/replica":          {ours: []string{"internal/sys/bulk", "internal/data/saved", "internal/compat/undochain", "internal/data/saved/history", "internal/sys/storage", "internal/sys/safepath", "app/api", "app/client", "app/lock", "internal/data/export", "internal/data/intake", "internal/data/replica/archive", "internal/data/replica/capture", "internal/data/replica/store", "internal/data/replica/stream", "internal/data/replica/takeover", "internal/data/replica/tree", "internal/sys/format", "internal/sys/tick"}, tests: []string{"golang.org/x/sys"}},
	"internal/data/replica/archive":  {ours: []string{"internal/data/replica/tree"}},
	"internal/data/replica/capture":  {ours: []string{"internal/data/replica/tree", "internal/data/sqlite"}, modules: []string{"golang.org/x/sys"}},
	"internal/data/saved":            {ours: []string{"internal/compat/undochain", "internal/data/replica/tree", "internal/data/saved/history", "internal/data/saved/retention", "internal/sys/memory"}},
	"internal/compat/undochain":      {ours: []string{"internal/data/saved/history", "internal/data/replica/journal", "internal/data/replica/tree", "internal/sys/safepath", "internal/sys/smallfile"}},
	"internal/data/saved/history":    {ours: []string{"internal/data/replica/journal", "internal/data/replica/tree", "internal/sys/smallfile"}},
	"internal/data/replica/journal":  {ours: []string{"internal/data/replica/takeover", "internal/data/replica/tree"}, modules: []string{"golang.org/x/sys"}},
	"internal/data/saved/retention":  {},
	"internal/data/replica/store":    {ours: []string{"internal/compat/undochain", "internal/data/saved/history", "internal/data/replica/journal", "internal/data/saved", "internal/sys/storage", "internal/sys/safepath", "internal/data/replica/takeover", "internal/data/replica/tree", "internal/data/sqlite", "internal/sys/filelock", "internal/sys/format", "internal/sys/smallfile"}, modules: []string{"golang.org/x/sys"}},
	"internal/data/replica/stream":   {ours: []string{"internal/sys/bulk", "internal/data/replica/capture", "internal/data/replica/store", "internal/data/replica/takeover", "internal/data/replica/tree"}, tests: []string{"golang.org/x/sys"}},
	"internal/data/replica/takeover": {ours: []string{"app/api"}},
	"internal/data/replica/tree":     {ours: []string{"internal/sys/storage", "internal/sys/safepath", "internal/data/sqlite", "internal/sys/format", "internal/sys/memory", "internal/sys/mounts"}, modules: []string{"github.com/dchest/siphash", "golang.org/x/sys"}},
	"internal/sys/memory":            {modules: []string{"golang.org/x/sys"}},
	"internal/data/sqlite":           {modules: []string{"golang.org/x/sys"}},
}

// testModules are allowed in every test. A test may also import every package of this module.
var testModules = []string{"go.uber.org/goleak", "github.com/anishathalye/porcupine"}

// soleImporters lists the only packages that may import a module or a package. It limits the rows
// of mayImport.
var soleImporters = map[string][]string{
	"github.com/fxamacker/cbor/v2":    {"raft/wire"},
	"go.etcd.io/raft/v3":              {"bench/storage"},
	"go.etcd.io/bbolt":                {"boltlog", "integration"},
	"github.com/grandcat/zeroconf":    {"discovery"},
	"github.com/miekg/dns":            {"discovery", "integration"},
	"raft/server":                     {"internal/agent", "examples/bankteller"},
	"boltlog":                         {"cmd/edgeraft", "internal/agent", "internal/compat/firstrelease", "internal/monitor/diagnosis", "examples/bankteller"},
	"comms":                           {"comms/linktest", "internal/agent", "examples/bankteller"},
	"udpcomms":                        {"internal/agent", "internal/monitor/doctor", "examples/bankteller"},
	"mqttcomms":                       {"internal/agent", "internal/bridge", "internal/config", "internal/monitor/doctor", "examples/bankteller"},
	"github.com/eclipse/paho.golang":  {"mqttcomms"},
	"github.com/mochi-mqtt/server/v2": {}, // only for tests
	"discovery":                       {"cmd/edgeraft", "internal/agent", "internal/monitor/doctor", "examples/bankteller"},
}

func (r row) allows(i imported, test bool) bool {
	switch {
	case i.std:
		return test || !within(i.path, r.notStd)
	case i.below != "":
		return test || slices.Contains(r.ours, "*") || slices.Contains(r.ours, i.below)
	}
	return within(i.path, r.modules) || test && (within(i.path, testModules) || within(i.path, r.tests))
}

// within reports whether path equals a root or is below one.
func within(path string, roots []string) bool {
	return slices.ContainsFunc(roots, func(r string) bool {
		return path == r || strings.HasPrefix(path, r+"/")
	})
}

// checkImports checks all imports against mayImport.
func checkImports(sources []source) []string {
	var out []string
	missing := make(map[string]bool)
	for _, s := range sources {
		r, ok := mayImport[s.dir]
		if !ok {
			if !missing[s.dir] {
				out = append(out, s.at(s.file, "package %s is not in the table mayImport of internal/test/archtest: add it, with what it may import", s.dir))
			}
			missing[s.dir] = true
			continue
		}
		for _, i := range s.imports() {
			if !r.allows(i, s.test) {
				out = append(out, s.at(i.spec, "package %s may not import %s (table mayImport of internal/test/archtest)", s.dir, i.path))
			}
		}
	}
	return out
}

// checkTable checks a table against soleImporters.
func checkTable(table map[string]row) []string {
	var out []string
	for dir, r := range table {
		for what, who := range soleImporters {
			all := slices.Contains(r.ours, "*") && !strings.Contains(what, ".")
			if (all || slices.Contains(r.ours, what) || slices.Contains(r.modules, what)) && !slices.Contains(who, dir) {
				out = append(out, "the table lets "+dir+" import "+what+", which only "+strings.Join(who, ", ")+" may")
			}
		}
	}
	return out
}
