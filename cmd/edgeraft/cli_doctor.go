package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/monitor/doctor"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var doctorCommand = command{
	name: "doctor", scope: scopeSetup, json: true,
	summary: "check this device: files, disk, multicast, other devices, broker and power",
	details: fmt.Sprintf("It works with and without a running agent, and takes at most %v. To measure the disk, it writes %d KiB and deletes\n"+
		"them again. Each result is ok, note, warning or error, with the remedy. Exit code 1 means that there is an error.", doctor.Limit, doctor.SpeedBytes>>10),
	example: "edgeraft doctor",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		if dir := inv.from.Host.Env[doctor.MeasureEnv]; dir != "" {
			doctor.Measure(inv.stdout, dir)
			return nil
		}
		c, err := inv.config()
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, doctor.Limit)
		defer cancel()
		s, err := inv.subject(ctx, c)
		if err != nil {
			return err
		}
		findings := doctor.Examine(ctx, s)
		ill := doctor.Worst(findings) == doctor.Error
		err = inv.show(map[string]any{"well": !ill, "findings": findings}, func() {
			printFindings(inv.stdout, findings, terminalWidth(inv.stdout))
		})
		if err == nil && ill {
			return errSilentNo
		}
		return err
	}),
}

// subject collects the facts that doctor needs.
func (inv *invocation) subject(ctx context.Context, c config.Config) (doctor.Subject, error) {
	return inv.deviceToDiagnose(c).Subject(ctx)
}

// findingIndent is the column of a finding's text, after its level.
const findingIndent = 11

// printFindings prints the findings of each group, and a summary.
func printFindings(out io.Writer, findings []doctor.Finding, width int) {
	count := map[doctor.Level]int{}
	group := ""
	for _, f := range findings {
		if f.Group != group {
			group = f.Group
			fmt.Fprintf(out, "%s\n", capitalised(group))
		}
		count[f.Level]++
		fmt.Fprintf(out, "  %-7s  %s\n", f.Level, foldBehind(f.Check+": "+f.Text, findingIndent, width))
		if f.Remedy != "" {
			fmt.Fprintf(out, "%s-> %s\n", strings.Repeat(" ", findingIndent-3), foldBehind(f.Remedy, findingIndent, width))
		}
		if f.Command != "" { // not folded, so that it can be copied
			fmt.Fprintf(out, "%s$ %s\n", strings.Repeat(" ", findingIndent-2), format.Printable(f.Command))
		}
	}
	number := func(l doctor.Level) string {
		if count[l] == 1 {
			return fmt.Sprintf("1 %s", l)
		}
		return fmt.Sprintf("%d %ss", count[l], l)
	}
	fmt.Fprintf(out, "\n%s, %s, %s; well: %d of %d checks.\n",
		number(doctor.Error), number(doctor.Warning), number(doctor.Note), count[doctor.OK], len(findings))
}
