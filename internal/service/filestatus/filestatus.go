// Package filestatus has the reports about files that are not safe in the cluster. Package filesync
// writes them to the replicated state, so every agent can show them, also when their device is dead.
package filestatus

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
)

// The keys of a folder continue with KIND/NAME/, where KIND is "lock" or "sync" and NAME is escaped.
const (
	FolderPrefix = ".edgeraft/files/"
	ReportPrefix = ".edgeraft/file-reports/"
)

// FormatIncomplete is the format number in the head of a copy that lacks data. As a mark it needs no
// room in a full state, and it also stops the wrappers that know only complete copies.
const FormatIncomplete = 3

// Kind is the kind of a Problem. The numbers are stored.
type Kind int

// The kinds of problems, the worst first.
const (
	Behind    Kind = 1 // the cluster lacks the file, or has an old version
	Restored  Kind = 2 // a backup was restored, and the program still runs on its own files
	Conflict  Kind = 3 // the device has other files than the cluster, and a person must choose
	Displaced Kind = 4 // a file that only this device had was moved aside
	LeftOut   Kind = 5 // the path is of a type that is never copied
)

// Problem describes the files of a folder that share one reason.
type Problem struct {
	Kind Kind   `json:"kind"`
	File string `json:"file,omitempty"` // the first of them; "" for the whole folder
	More int    `json:"more,omitempty"`
	Why  string `json:"why,omitempty"`
}

// Report has the problems of one folder on one device.
type Report struct {
	Name     string    `json:"-"` // name of the copy in the cluster
	Lock     string    `json:"-"` // "" for a synced folder
	Dir      string    `json:"dir"`
	Device   string    `json:"device"`           // name of the member; the host name in earlier releases
	Member   string    `json:"member,omitempty"` // ID of the device, if known
	Problems []Problem `json:"problems"`
}

// LockOf returns the lock to which a copy belongs. Further folders of a lock are named LOCK:PATH.
func LockOf(name string) string {
	lock, _, _ := strings.Cut(name, ":")
	return lock
}

// Next returns the first key of the state that has a prefix and sorts after another key, or "".
type Next func(prefix, after string) (key string, value []byte)

// maxFolders limits the work of Read.
const maxFolders = 1024

// Read returns the reports in a state. It adds one for each incomplete copy whose report is missing.
func Read(next Next) []Report {
	var all []Report
	after := ""
	for range maxFolders {
		key, value := next(ReportPrefix, after)
		if key == "" {
			break
		}
		after = key
		if r := named(key[len(ReportPrefix):]); json.Unmarshal(value, &r) == nil {
			all = append(all, r)
		}
	}
	after = ""
	for range maxFolders {
		key, value := next(FolderPrefix+"lock/", after)
		if key == "" {
			break
		}
		after = AfterFolder(key)
		head := struct {
			Format int
			Report
		}{Report: named(key[len(FolderPrefix):])}
		if json.Unmarshal(value, &head) == nil && head.Format == FormatIncomplete && !slices.ContainsFunc(all, head.explainedBy) {
			head.Problems = []Problem{{Kind: Behind, Why: "the cluster has no room, or the save has not finished"}}
			all = append(all, head.Report)
		}
	}
	return all
}

// AfterFolder takes the head key of a folder, which is its first key, and returns a key after all its chunks.
func AfterFolder(head string) string { return strings.TrimSuffix(head, "head") + "~" }

func (r Report) explainedBy(o Report) bool {
	return o.Lock == r.Lock && o.Name == r.Name && slices.ContainsFunc(o.Problems, func(p Problem) bool { return p.Kind == Behind })
}

// named returns the empty report for a key without its prefix.
func named(key string) (r Report) {
	kind, rest, _ := strings.Cut(key, "/")
	escaped, _, _ := strings.Cut(rest, "/")
	r.Name, _ = url.PathUnescape(escaped) // a key that filesync did not write has no name
	if kind == "lock" {
		r.Lock = LockOf(r.Name)
	}
	return r
}
