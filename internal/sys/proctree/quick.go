package proctree

import (
	"bytes"
	"os"
	"slices"
	"strconv"
)

// QuickDescendants is Descendants for callers in a hurry. Where the kernel has lists of children, its time does
// not grow with the number of other processes. These lists may miss a child while another one ends (proc(5)),
// so it is not fit for a kill or a pause.
func QuickDescendants(of int) []int {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		return Descendants(of)
	}
	found := listedChildren(of)
	for i := 0; i < len(found); i++ {
		found = append(found, listedChildren(found[i])...)
	}
	return found
}

// QuickDescendantsOfChild is QuickDescendants for a process that may have ended, and whose number may be reused.
func QuickDescendantsOfChild(parent, child int) []int {
	if found, ok := parentOf(child); !ok || found != parent {
		return nil
	}
	return QuickDescendants(child)
}

// CheckedDescendants is Descendants for callers that ask often. A quick list misses a process only while another
// one ends, and then the next list differs. So it reads all processes only if two quick lists differ.
func CheckedDescendants(of int) []int {
	if first := QuickDescendants(of); slices.Equal(first, QuickDescendants(of)) {
		return first
	}
	return Descendants(of)
}

// CheckedDescendantsOfChild is CheckedDescendants for a process that may have ended, and whose number may be reused.
func CheckedDescendantsOfChild(parent, child int) []int {
	if found, ok := parentOf(child); !ok || found != parent {
		return nil
	}
	return CheckedDescendants(child)
}

// listedChildren returns the children of all threads of a process, or none if it has ended.
func listedChildren(of int) (children []int) {
	dir := "/proc/" + strconv.Itoa(of) + "/task/"
	threads, _ := os.ReadDir(dir)
	for _, thread := range threads {
		list, _ := os.ReadFile(dir + thread.Name() + "/children")
		for _, word := range bytes.Fields(list) {
			if pid, err := strconv.Atoi(string(word)); err == nil {
				children = append(children, pid)
			}
		}
	}
	return children
}
