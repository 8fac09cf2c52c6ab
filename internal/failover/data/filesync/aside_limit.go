package filesync

import (
	"slices"
)

// The limits of asideDir hold a whole folder at least twice.
const (
	maxAsideFiles = 2 * MaxEntries
	maxAsideBytes = 4 * MaxBytes
)

type asideLimit struct{ files, bytes int64 }

// asideVersion is an earlier version of a file.
type asideVersion struct {
	set  string
	name string // path in the folder
	size int64
}

// surplus returns the versions that must go for the others to fit into limit. versions has the oldest first.
//
// A file that changes all the time must not push out the only copy of another one. So the file with the most spare
// versions loses its oldest, until no file has any. Only then do the oldest of the other versions go. Those of the
// newest set always stay.
func surplus(versions []asideVersion, limit asideLimit) (drop []asideVersion) {
	used := asideLimit{files: int64(len(versions))}
	for _, v := range versions {
		used.bytes += v.size
	}
	spares, mains := splitSpares(versions)
	for used.files > limit.files || used.bytes > limit.bytes {
		from := &mains
		if i := heaviest(spares, used.bytes > limit.bytes); i >= 0 {
			from = &spares[i]
		}
		if len(*from) == 0 || (*from)[0].set == versions[len(versions)-1].set {
			break
		}
		oldest := (*from)[0]
		*from = (*from)[1:]
		drop = append(drop, oldest)
		used.files--
		used.bytes -= oldest.size
	}
	return drop
}

// splitSpares returns the spare versions of each file, and all other versions, the oldest first. A version is spare
// unless it is the newest or the largest of its file. The largest one has the content from before the file was emptied.
func splitSpares(versions []asideVersion) (spares [][]asideVersion, mains []asideVersion) {
	newest := map[string]asideVersion{}
	largest := map[string]asideVersion{}
	for _, v := range versions {
		newest[v.name] = v
		if v.size >= largest[v.name].size {
			largest[v.name] = v
		}
	}
	for _, v := range versions {
		if v == newest[v.name] || v == largest[v.name] {
			mains = append(mains, v)
			continue
		}
		i := slices.IndexFunc(spares, func(of []asideVersion) bool { return of[0].name == v.name })
		if i < 0 {
			i = len(spares)
			spares = append(spares, nil)
		}
		spares[i] = append(spares[i], v)
	}
	return spares, mains
}

// heaviest returns the index of the list with the most bytes or the most versions, or -1 if no list has any.
func heaviest(lists [][]asideVersion, byBytes bool) int {
	index := -1
	var most int64
	for i, list := range lists {
		weight := int64(len(list))
		if byBytes {
			weight = 0
			for _, v := range list {
				weight += v.size
			}
		}
		if weight > most {
			index = i
			most = weight
		}
	}
	return index
}
