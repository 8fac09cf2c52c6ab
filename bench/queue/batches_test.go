package queue

import (
	"fmt"
	"strings"
	"testing"
)

// BenchmarkBatches measures one program that streams readings at a follower. Each part has a cluster of its own, and
// fails unless every reading arrives once and in order.
func BenchmarkBatches(b *testing.B) {
	b.Run("speed", measureSpeed)
	b.Run("neighbour", measureNeighbour)
	b.Run("stream", measureStream)
	b.Run("wear", measureWear)
}

func printHead(titles ...string) {
	fmt.Println()
	printRow(titles...)
	fmt.Println(strings.Repeat("| --- ", len(titles)) + "|")
}

func printRow(cells ...string) { fmt.Printf("| %s |\n", strings.Join(cells, " | ")) }
