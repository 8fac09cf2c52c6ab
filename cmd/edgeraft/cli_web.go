package main

import (
	"context"
	"flag"
	"fmt"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/monitor/web"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/qr"
)

var webCommand = command{
	name: "web", scope: scopeAgent, json: true,
	summary: "open the web page of the cluster for the local network, and print its links",
	details: "The page shows services, devices, events and values, and changes nothing. Every device serves it. Everyone in your\n" +
		"network who has the link can read all values and synced files, and the page is not encrypted. A link works until a stolen\n" +
		"device is shut out.",
	example: "edgeraft web\nedgeraft web --off",
	define: func(fs *flag.FlagSet) action {
		port := fs.Int("port", web.DefaultPort, "the TCP `PORT` of the page on all devices")
		off := fs.Bool("off", false, "close the page on all devices")
		return func(ctx context.Context, inv *invocation) error {
			if *port < 1 || *port > 65535 {
				return usageError{fmt.Sprintf("--port=%d: give 1 to 65535", *port)}
			}
			if *off {
				*port = 0
			}
			page, err := call(ctx, inv, func(agent *client.Client, ctx context.Context) (api.Page, error) { return agent.OpenPage(ctx, *port) })
			if err != nil {
				return err
			}
			return inv.show(page, func() { inv.showPage(page) })
		}
	},
}

func (inv *invocation) showPage(page api.Page) {
	if page.Port == 0 {
		inv.say("The web page is closed.")
		return
	}
	for _, link := range page.Links {
		inv.say("%s", link)
	}
	if isTerminal(inv.stdout) && len(page.Links) > 0 {
		if code, err := qr.Draw(page.Links[0]); err == nil { // else the link is too long
			inv.say("\n%s\nA phone in this network opens the first link with its camera.", code)
		}
	}
	if page.Alone != "" {
		inv.note("only this device has the page: %s", format.Printable(page.Alone))
	}
}
