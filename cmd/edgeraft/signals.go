package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// untilSignal returns a context that SIGINT or SIGTERM ends. A second SIGINT ends the process at once. A second SIGTERM
// does not, because timeout(1) sends its signal twice: to the command, and to the process group.
func untilSignal() context.Context {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTERM)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx
}

// outliveRepeatedSIGINT protects an orderly end from timeout -s INT. A command that leads the foreground of its terminal
// has no such parent, so a second Ctrl-C still ends it.
func outliveRepeatedSIGINT() {
	foreground, err := unix.IoctlGetUint32(syscall.Stdin, unix.TIOCGPGRP)
	if err != nil || int(foreground) != os.Getpid() {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGINT)
	}
}

// outliveTerminal lets a change of the device come to its end after `| head`, or when an SSH session breaks.
func outliveTerminal() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE, syscall.SIGHUP) }
