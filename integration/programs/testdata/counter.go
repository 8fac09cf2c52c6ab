// Counter adds step for each command, and prints the sum at its start and after each one. Its arguments are the
// socket, the kind of its state, a letter for each command, and the processes to kill at the end, where 0 is itself.
// The letter p stands for Propose, and c for a command as curl sends it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/client/replicated"
	"github.com/edgeraft/edgeraft/raft"
)

const (
	step   = 1
	prefix = "counter: "
)

type plain struct {
	Sum     int
	Padding string
}

func main() {
	log.SetPrefix(prefix)
	kind := os.Args[2]
	var state plain
	if kind == "large" {
		state.Padding = strings.Repeat("x", 100_000)
	}
	app := agent.JSON(&state, func(raft.Entry) []byte { state.Sum += step; return fmt.Append(nil, state.Sum) })
	ctx := context.Background()
	socket := client.New(os.Args[1])
	object, err := replicated.Open(ctx, socket, kind, app, replicated.Options{})
	check(err)
	defer object.Close()
	check(object.Read(ctx, func() { fmt.Println(state.Sum) }))
	for _, way := range os.Args[3] {
		if way == 'c' {
			_, err := socket.Append(ctx, kind, 1, nil)
			check(err)
			check(object.Read(ctx, func() { fmt.Println(state.Sum) }))
			continue
		}
		result, err := object.Propose(ctx, nil)
		check(err)
		fmt.Println(string(result))
	}
	for _, victim := range os.Args[4:] {
		pid := number(victim)
		if pid == 0 {
			pid = os.Getpid()
		}
		check(syscall.Kill(pid, syscall.SIGKILL))
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	check(err)
	return n
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
