package origin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestFolders has a row for each fate of a folder, and a column for each kind of copy.
func TestFolders(t *testing.T) {
	copies := []struct {
		phase         Phase
		ended, behind bool
	}{
		{phase: Foreign}, {phase: Tainted, behind: true}, {phase: Filling}, {phase: Following}, {phase: Diverged}, {phase: HandedOver, behind: true},
		{phase: Authoring}, {phase: Authoring, ended: true}, {phase: HandedOver},
	}
	other := Mark{Path: "/etc/app", Mount: "/", Disk: "card", Inode: 3, HasFiles: true}
	for _, c := range []struct {
		fate   string
		change func(*Mark)
		// Each result has the phase, the reason, and whether the folders await a mount or a warning is stored.
		standby, cutOff, stopped string
	}{
		{
			fate: "intact", change: func(*Mark) {},
			standby: "same", cutOff: "same", stopped: "same",
		},
		{
			fate: "unmounted", change: func(m *Mark) { m.Mount = "/" },
			standby: "refused", cutOff: "refused", stopped: "refused",
		},
		{
			fate: "emptied", change: func(m *Mark) { m.HasFiles = false },
			standby: "same", cutOff: "foreign edited warns", stopped: "authoring edited",
		},
		{
			fate: "made anew", change: func(m *Mark) { m.HasFiles = false; m.Inode++ },
			standby: "foreign edited", cutOff: "foreign edited warns", stopped: "authoring edited",
		},
		{
			fate: "on an empty disk", change: func(m *Mark) { m.HasFiles = false; m.Disk = "new" },
			standby: "same", cutOff: "foreign edited warns", stopped: "foreign edited awaits",
		},
		{
			fate: "swapped", change: func(m *Mark) { m.Inode++ },
			standby: "foreign edited", cutOff: "foreign edited warns", stopped: "authoring edited",
		},
		{
			fate: "revealed", change: func(m *Mark) { m.Bind = ""; m.Inode++ },
			standby: "foreign edited", cutOff: "foreign edited", stopped: "foreign edited awaits",
		},
		{
			fate: "dropped for an empty one", change: func(m *Mark) { *m = Mark{Path: "/new"} },
			standby: "foreign", cutOff: "authoring", stopped: "authoring",
		},
		{
			fate: "dropped for one with files", change: func(m *Mark) { m.Path = "/new" },
			standby: "foreign own", cutOff: "authoring own", stopped: "authoring own",
		},
	} {
		// The first six copies are not the program's. The seventh was cut off, and the last two were stopped cleanly.
		wants := append(slices.Repeat([]string{c.standby}, 6), c.cutOff, c.stopped, c.stopped)
		for i, from := range copies {
			s := State{Phase: from.phase, Ended: from.ended, Folders: []Mark{other, usb}}
			seen := Seen{Marks: []Mark{other, usb}, Behind: from.behind}
			c.change(&seen.Marks[1])
			if got := afterLook(&s, seen); got != wants[i] {
				t.Errorf("%s, %+v: %s, want %s", c.fate, from, got, wants[i])
			}
			if s.JudgeFolders(seen).Changed {
				t.Errorf("%s, %+v: a second look finds a change", c.fate, from)
			}
		}
	}
}

var usb = Mark{Path: "/mnt/usb/data", Mount: "/mnt/usb", Bind: "/mnt/usb/data", Disk: "usb", Inode: 7, HasFiles: true}

func afterLook(s *State, seen Seen) string {
	switch v := s.JudgeFolders(seen); {
	case v.Unmounted != "":
		return "refused"
	case !v.Changed:
		return "same"
	}
	s.AdoptFolders(seen)
	text := strings.TrimSpace(fmt.Sprint(s.Phase, " ", s.Reason))
	if s.AwaitsMount {
		text += " awaits"
	}
	if s.Swap.Folder != "" {
		text += " warns"
	}
	return text
}

func TestMarkOfAReleaseGoesByTheInode(t *testing.T) {
	old := usb
	old.Disk = ""
	for inode, want := range map[uint64]string{usb.Inode: "authoring edited", 99: "foreign edited awaits"} {
		s := State{Phase: HandedOver, Folders: []Mark{old}}
		now := usb
		now.Inode = inode
		now.HasFiles = false
		got := afterLook(&s, Seen{Marks: []Mark{now}})
		if again := afterLook(&s, Seen{Marks: []Mark{now}}); again != "same" || got != want {
			t.Errorf("inode %d: %s, and then %s", inode, got, again)
		}
	}
}

func TestMissingFolderIsInPlaceOnlyOnItsOwnDiskAndMount(t *testing.T) {
	const dir = "/mnt/usb/data"
	plain := Mark{Path: dir, Mount: "/mnt/usb", Disk: "usb", Inode: 7, HasFiles: true}
	onUSB := Mark{Path: dir, Mount: "/mnt/usb", Disk: "usb"}
	for name, c := range map[string]struct {
		old, place Mark
		want       bool
	}{
		"renamed":              {plain, onUSB, true},
		"its disk is gone":     {plain, Mark{Path: dir, Mount: "/", Disk: "card"}, false},
		"another disk":         {plain, Mark{Path: dir, Mount: "/mnt/usb", Disk: "new"}, false},
		"its parent is gone":   {plain, Mark{Path: dir, Mount: "/mnt/usb"}, false},
		"it was a mount point": {Mark{Path: dir, Mount: dir, Disk: "usb", Inode: 2}, onUSB, false},
		"it was a bind mount":  {usb, onUSB, false},
		"a mark of a release":  {Mark{Path: dir, Mount: "/mnt/usb", Inode: 7}, onUSB, false},
	} {
		s := State{Folders: []Mark{{Path: "/etc/app", Mount: "/", Disk: "card", Inode: 3}, c.old}}
		if got := s.AllWouldBeEmptied([]Mark{{Path: "/etc/app", Mount: "/", Disk: "card"}, c.place}); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestFateOfFolder(t *testing.T) {
	old := usb
	for name, c := range map[string]struct {
		change     func(*Mark)
		knowsFiles bool
		want       folderFate
	}{
		"as it was":            {func(*Mark) {}, true, folderIntact},
		"no longer in --data":  {func(m *Mark) { m.Path = "/other" }, true, folderDropped},
		"its disk is gone":     {func(m *Mark) { m.Mount = "/" }, true, folderUnmounted},
		"emptied":              {func(m *Mark) { m.HasFiles = false }, true, folderEmptied},
		"emptied by a version": {func(m *Mark) { m.HasFiles = false }, false, folderIntact},
		"a backup":             {func(m *Mark) { m.Inode = 8 }, true, folderSwapped},
		"an empty disk":        {func(m *Mark) { *m = Mark{Path: m.Path, Mount: m.Mount, Bind: m.Bind} }, false, folderEmptyInDoubt},
		"below a bind mount":   {func(m *Mark) { *m = Mark{Path: m.Path, Mount: m.Mount, HasFiles: true} }, true, folderRevealed},
		"in another sandbox":   {func(m *Mark) { m.Bind = "" }, true, folderIntact},
	} {
		now := old
		c.change(&now)
		if got := new(State).fateOf(old, []Mark{now}, c.knowsFiles); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
