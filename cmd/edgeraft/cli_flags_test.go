package main

import (
	"bytes"
	"errors"
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/config"
)

// Which words are flags does not depend on where they stand.
func TestFlagsAndArguments(t *testing.T) {
	const help = "help"
	for _, tt := range []struct {
		line  string   // words of edgeraft put, with | between
		args  []string // the arguments
		flags string   // the flags that were set, sorted; some do not tell their value
		err   string   // contained
	}{
		{line: "door|open", args: []string{"door", "open"}},
		{line: "temp|-5", args: []string{"temp", "-5"}},
		{line: "temp|-0.5", args: []string{"temp", "-0.5"}},
		{line: "temp|-.5e3 °C", args: []string{"temp", "-.5e3 °C"}},
		{line: "-5|-6", args: []string{"-5", "-6"}},
		{line: "temp|--5", args: []string{"temp", "--5"}},
		{line: "note|- milk", args: []string{"note", "- milk"}},
		{line: "note|-- see below", args: []string{"note", "-- see below"}},
		{line: "note|---", args: []string{"note", "---"}},
		{line: "state|-off", args: []string{"state", "-off"}},
		{line: "state|-a=b", args: []string{"state", "-a=b"}},
		{line: "photo|-", args: []string{"photo", "-"}},
		{line: "temp|", args: []string{"temp", ""}},

		{line: "--json|temp|-5", args: []string{"temp", "-5"}, flags: "json=true"},
		{line: "temp|--json|-5", args: []string{"temp", "-5"}, flags: "json=true"},
		{line: "temp|-5|--json", args: []string{"temp", "-5"}, flags: "json=true"},
		{line: "temp|-5|-json", args: []string{"temp", "-5"}, flags: "json=true"},
		{line: "temp|-5|--json=false", args: []string{"temp", "-5"}, flags: "json=false"},
		{line: "--ttl|30s|temp|-5", args: []string{"temp", "-5"}, flags: "ttl=30s"},
		{line: "temp|-timeout=60|5", args: []string{"temp", "5"}, flags: "timeout=1m"},
		{line: "temp|--timeout|0.5d|5", args: []string{"temp", "5"}, flags: "timeout=12h"},
		{line: "temp|-5|--ttl=30s|-timeout|5s", args: []string{"temp", "-5"}, flags: "timeout=5s ttl=30s"},
		{line: "temp|--idempotency-key|-5|-6", args: []string{"temp", "-6"}, flags: "idempotency-key="},
		{line: "temp|-5|--idempotency-key|--json", args: []string{"temp", "-5"}, flags: "idempotency-key="},

		{line: "--|-json|--draft", args: []string{"-json", "--draft"}},
		{line: "--json|--|temp|-5", args: []string{"temp", "-5"}, flags: "json=true"},
		{line: "temp|--|--", args: []string{"temp", "--"}},
		{line: "temp|-5|--", args: []string{"temp", "-5"}},

		{line: "temp|--draft", err: "there is no flag --draft"},
		{line: "--tll|30s|temp|-5", err: "there is no flag --tll"},
		{line: "temp|-5|--ttl", err: "flag needs an argument"},
		{line: "temp|-5|--if-index|-1", err: "an index is a whole number"},
		{line: "temp|-h", err: help},
		{line: "--help|temp|-5", err: help},
	} {
		inv := &invocation{command: &putCommand, from: config.Source{Flags: map[string]string{}}}
		fs := flag.NewFlagSet("put", flag.ContinueOnError)
		fs.SetOutput(new(strings.Builder))
		inv.defineFlags(fs)
		args, err := parseFlags(fs, strings.Split(tt.line, "|"))
		if tt.err != "" {
			if err == nil || !strings.Contains(err.Error(), tt.err) || errors.Is(err, flag.ErrHelp) != (tt.err == help) {
				t.Errorf("%s: error %v, want %q", tt.line, err, tt.err)
			}
			continue
		}
		var flags []string
		fs.Visit(func(f *flag.Flag) { flags = append(flags, f.Name+"="+f.Value.String()) })
		if err != nil || !slices.Equal(args, tt.args) || strings.Join(flags, " ") != tt.flags {
			t.Errorf("%s: arguments %q and flags %q, want %q and %q; %v", tt.line, args, flags, tt.args, tt.flags, err)
		}
	}
}

// The flag --name of sync has nothing to do with the setting name, whose default is the host name.
func TestHelpHasOwnDefaults(t *testing.T) {
	var out bytes.Buffer
	if code := run(t.Context(), []string{"sync", "--help"}, nil, &out, &out, nil); code != exitDone || !strings.Contains(out.String(), "between the devices\n") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
