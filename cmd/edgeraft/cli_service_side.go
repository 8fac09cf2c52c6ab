package main

import (
	"context"
	"errors"
	"flag"

	"github.com/edgeraft/edgeraft/internal/failover/install"
)

// parseSide returns install.Neither for any other text than the two answers.
func parseSide(text string) install.Side {
	if side := install.Side(text); side == install.OwnSide || side == install.ServiceSide {
		return side
	}
	return install.Neither
}

func defineSideFlag(fs *flag.FlagSet) *install.Side {
	side := new(install.Side)
	fs.Func("if-more-data", "`WHOSE` data counts if this standby has more than the service: own or service (default: ask)", func(text string) error {
		if *side = parseSide(text); *side == install.Neither {
			return errors.New("write own or service")
		}
		return nil
	})
	return side
}

// chooseSide asks whose data a service is to use, unless the flag has answered.
func (inv *invocation) chooseSide(ctx context.Context, given install.Side) (install.Side, error) {
	if given != install.Neither || !isTerminal(inv.stdin) {
		return given, nil
	}
	answer, err := inv.prompt(ctx, `Type "own" to run the service on this device's data, "service" to keep the service's, anything else to decide later: `)
	return parseSide(answer), err
}
