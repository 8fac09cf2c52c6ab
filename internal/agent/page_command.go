package agent

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/edgeraft/edgeraft/app"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
	"github.com/edgeraft/edgeraft/internal/monitor/web"
	"github.com/edgeraft/edgeraft/raft"
)

// ChangePage implements app.Node. The page is needed most without a quorum, so the change is in force here first.
func (a *agent) ChangePage(ctx context.Context, change api.PageChange) (api.Page, error) {
	status, err := a.Status(ctx)
	if err != nil {
		return api.Page{}, err
	}
	a.page.update(status)
	if status.Node.State == "removed" {
		return api.Page{}, fmt.Errorf("this device serves no web page: %w", raft.ErrRemoved)
	}
	var page api.Page
	if !change.Close {
		// A closing of which this device has yet to hear would end the new link at once.
		if err := a.confirm(ctx, changeKeyTimeout); err != nil {
			page.Alone = err.Error()
		}
	}
	isNews := false
	err = a.page.change(func(s web.Settings) (web.Settings, error) {
		next, err := s.After(change, status.Node.ID)
		if err != nil {
			return s, fmt.Errorf("%w: %w", app.ErrRefused, err)
		}
		isNews = change.Close || next.Changes != s.Changes
		// The other devices must not leave their port for one that is taken here.
		return next, a.web.CheckPort(next.ListensAt())
	})
	if err != nil {
		return api.Page{}, err
	}
	if isNews {
		if page, err = a.spreadPage(ctx, status.Members); err != nil {
			return page, err
		}
	}
	settings := a.page.present.Load()
	if page.Port = settings.ListensAt(); page.Port == 0 && !change.Close {
		return page, errors.New("the web page was closed on another device meanwhile; to open it again, repeat the command")
	}
	page.Shown = settings.Shown
	page.Links = []string{}
	if page.Port != 0 {
		page.Token, _ = a.Token()
		page.Links = a.pageLinks(page.Port, page.Token)
	}
	return page, nil
}

// spreadPage stores a change, and tells all members of it. It fails only if a restart would undo the change.
func (a *agent) spreadPage(ctx context.Context, members []api.Member) (page api.Page, err error) {
	var work sync.WaitGroup
	var unsaved, unpublished error
	work.Go(func() { unsaved = a.page.save() })
	work.Go(func() { unpublished = a.page.publish(ctx) })
	confirmed := make([]bool, len(members))
	for i, m := range members {
		work.Go(func() { confirmed[i] = m.Self || a.tellPage(ctx, raft.NodeID(m.ID)) == nil })
	}
	work.Wait()
	if unsaved != nil && unpublished != nil {
		return page, errors.Join(errors.New("the change is in force only until the agent restarts"), unsaved, unpublished)
	}
	if unpublished != nil {
		page.Alone = unpublished.Error()
	}
	for i, m := range members {
		if !confirmed[i] {
			page.Unconfirmed = append(page.Unconfirmed, health.Label(members, m.ID))
		}
	}
	slices.Sort(page.Unconfirmed)
	return page, nil
}

func (a *agent) tellPage(ctx context.Context, member raft.NodeID) error {
	ctx, cancel := context.WithTimeout(ctx, changeKeyTimeout)
	defer cancel()
	answer, err := a.callMember(ctx, member, topicPage, a.page.present.Load().Encode())
	if err != nil {
		return err
	}
	return a.page.learn(answer)
}

// pageLinks returns a link for each address of this device.
func (a *agent) pageLinks(port int, token string) (links []string) {
	addresses := a.platform.Addresses(a.cfg.UDP.Interfaces)
	if len(addresses) == 0 {
		addresses = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
	}
	for _, ip := range addresses {
		link := "http://" + netip.AddrPortFrom(ip, uint16(port)).String() + "/"
		if token != "" {
			link += "#" + token
		}
		links = append(links, link)
	}
	return links
}
