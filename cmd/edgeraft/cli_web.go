package main

import (
	"context"
	"errors"
	"flag"
	"strconv"
	"strings"

	"github.com/edgeraft/edgeraft/app/access"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/sys/format"
	"github.com/edgeraft/edgeraft/internal/sys/qr"
)

var webCommand = command{
	name: "web", scope: scopeAgent, json: true,
	summary: "open the web page of the cluster for the local network, and print its links",
	details: "The page shows services, devices, queues and events, and changes nothing. Every device serves it, without encryption.\n" +
		"It shows keys and values only below the prefixes of --show. If the page is open already, the command only prints its links.",
	example: "edgeraft web\nedgeraft web --show house/\nedgeraft web --off",
	define: func(fs *flag.FlagSet) action {
		var change api.PageChange
		var shown []string
		fs.Func("port", "the TCP `PORT` of the page on all devices (default: the last one, or 7521)", func(text string) error {
			port, err := strconv.ParseUint(text, 10, 16)
			if err != nil || port == 0 {
				return errors.New("give 1 to 65535")
			}
			change.Port = int(port)
			return nil
		})
		fs.Func("show", "also show the keys that begin with `PREFIX` to your network, until --off; may be repeated", func(prefix string) error {
			if prefix == "" {
				return errors.New("it is empty; give the beginning of a key, as house/")
			}
			shown = append(shown, prefix)
			return access.CheckPrefix(prefix)
		})
		fs.BoolVar(&change.Close, "off", false, "close the page on all devices, and end its links for good")
		return func(ctx context.Context, inv *invocation) error {
			if change.Close && (change.Port != 0 || len(shown) > 0) {
				return usageError{"--off goes with neither --port nor --show"}
			}
			page, err := inv.changePage(ctx, change, shown)
			if err != nil {
				return err
			}
			return inv.show(page, func() { inv.showPage(page) })
		}
	},
}

// changePage makes one call for each prefix, or one call if there is none.
func (inv *invocation) changePage(ctx context.Context, change api.PageChange, shown []string) (page api.Page, err error) {
	if len(shown) == 0 {
		shown = []string{""}
	}
	for _, change.Show = range shown {
		page, err = call(ctx, inv, func(agent *client.Client, ctx context.Context) (api.Page, error) {
			return agent.ChangePage(ctx, change)
		})
		if err != nil {
			break
		}
	}
	return page, err
}

func (inv *invocation) showPage(page api.Page) {
	others := format.Printable(strings.Join(page.Unconfirmed, ", "))
	if page.Port == 0 {
		inv.say("%s", closedText(others))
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
	if len(page.Shown) > 0 {
		inv.note("the page is not encrypted, so your network can read the keys and values below: %s", format.Printable(format.Words(page.Shown)))
	}
	if page.Alone != "" {
		inv.note("the link may work on this device alone, and may end when it is back in the cluster: %s", format.Printable(page.Alone))
	}
	if others != "" {
		inv.note("no confirmation from %s; a device follows when it is back in the cluster, if it runs this release and the port is free", others)
	}
}

// closedText says what `web --off` has closed. others names the devices that have not confirmed it.
func closedText(others string) string {
	if others == "" {
		return "The web page is closed on all devices. Its links never work again."
	}
	return "The web page is closed on this device, but there is no confirmation from " + others + ".\n" +
		"Old links may work there until the devices are together again. To end them sooner, type there: sudo edgeraft web --off"
}
