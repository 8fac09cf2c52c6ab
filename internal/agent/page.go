package agent

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/web"
)

// pageKey is the key with the TCP port of the web page on all devices. Without the key the page is
// closed.
const pageKey = "edgeraft/web"

// changeKeyTimeout limits the write of a key of the agent. Without a majority it fails. The page is
// needed most in that case, so it opens on this device alone.
const changeKeyTimeout = 3 * time.Second

// pagePort returns the TCP port of the web page, or 0 if the page is closed.
func (a *agent) pagePort() int {
	if port := a.webPort.Load(); port != 0 {
		return int(port)
	}
	value, _, ok := a.store.Get(pageKey)
	port, err := strconv.ParseUint(string(value), 10, 16)
	if !ok || err != nil {
		return 0
	}
	return int(port)
}

// OpenPage implements app.Node.
func (a *agent) OpenPage(ctx context.Context, port int) (api.Page, error) {
	page := api.Page{Port: port, Links: []string{}}
	if err := a.web.CheckPort(port); err != nil { // before all devices leave their present port
		return page, err
	}
	a.webPort.Store(0)
	if port != a.pagePort() {
		if err := a.storePagePort(ctx, port); err != nil {
			if port == 0 || ctx.Err() != nil {
				return page, err
			}
			a.webPort.Store(int64(port))
			page.Alone = err.Error()
		}
	}
	if err := a.showPage(); err != nil || port == 0 {
		return page, err
	}
	page.Token, _ = a.Token()
	addresses := a.platform.Addresses(a.cfg.UDP.Interfaces)
	if len(addresses) == 0 {
		addresses = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
	}
	for _, ip := range addresses {
		link := "http://" + netip.AddrPortFrom(ip, uint16(port)).String() + "/"
		if page.Token != "" {
			link += "#" + page.Token
		}
		page.Links = append(page.Links, link)
	}
	return page, nil
}

// showPage opens the web page at its present port, or closes it. Both healthTask and OpenPage call it. Without
// the lock, one of them could close the page that the other has just opened.
func (a *agent) showPage() error {
	a.showing.Lock()
	defer a.showing.Unlock()
	return a.web.Listen(a.pagePort())
}

func (a *agent) storePagePort(ctx context.Context, port int) error {
	command, err := kv.Put(pageKey, []byte(strconv.Itoa(port)), nil)
	if port == 0 {
		command, err = kv.Delete(pageKey, nil)
	}
	return a.changeKey(ctx, command, err)
}

// changeKey commits a command of package kv on one of the agent's own keys. err is the error of the
// command's constructor.
func (a *agent) changeKey(ctx context.Context, command []byte, err error) error {
	if err == nil {
		command, err = envelope.Command("", 0, command)
	}
	if err != nil {
		return fmt.Errorf("change a key of the agent: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, changeKeyTimeout)
	defer cancel()
	_, err = a.Propose(ctx, command)
	return err
}

// Token implements web.Source. The token in a link becomes invalid when the invitation is replaced.
func (a *agent) Token() (token string, needed bool) {
	d := a.current()
	if d == nil {
		return "", a.invited()
	}
	key, _ := d.trust.Invitation()
	return key.ReadToken(a.cfg.Cluster), true
}

// Changed implements web.Source.
func (a *agent) Changed() <-chan struct{} { return a.events.Changed() }

// Facts implements web.Source.
func (a *agent) Facts(ctx context.Context) (web.Facts, error) {
	status, err := a.Status(ctx)
	if err != nil {
		return web.Facts{}, err
	}
	f := web.Facts{
		Now: time.Now(), Cluster: a.ClusterTime(), Status: health.Labelled(status), Past: a.history.Past(a.history.now()),
		Measured: web.Measured{Measured: a.history.Measured()}, Applied: uint64(a.store.Applied()),
	}
	f.Measured.Card = a.db.Stats().Days
	slices.Reverse(f.Measured.Card)
	if forecast := status.Storage.Forecast; forecast != nil {
		f.Measured.CardYears = forecast.Years
	}
	return f, nil
}
