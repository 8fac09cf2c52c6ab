package systemd

import (
	"strings"
	"sync"
	"testing"
)

func TestStockServices(t *testing.T) {
	t.Parallel()
	for _, suite := range []string{Oldest, Newest} {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			s := NewSite(t, suite)
			all := StockUnits
			if s.docker {
				all = append([]Stock{StockProject}, all...)
			}
			// The TTL allows for a test machine on which many devices boot at once.
			s.step("add", func() { s.AddStock(all, "--ttl 16s") })
			s.survive(all)
			if s.docker {
				s.step("Docker by hand", s.dockerByHand)
			}
		})
	}
}

func (s *Site) survive(all []Stock) {
	defer s.ForbidOverlaps(ProcessNames(all)...)()
	one, two, three := s.Machines[0], s.Machines[1], s.Machines[2]
	s.step("reload, restart and reinstall", func() {
		s.served(all)
		three.Soon("edgeraft status", "Everything is fine.")
		before := s.tokens(all)
		one.Says("systemctl reload nginx mosquitto postgresql && systemctl restart redis-server postgresql")
		two.Says("systemctl enable --now mosquitto redis-server nginx postgresql")
		s.On([]*Machine{one, two}, "DEBIAN_FRONTEND=noninteractive dpkg --install /debs/*.deb")
		s.served(all)
		if after := s.tokens(all); after != before {
			s.T.Errorf("the services did not stay in place:\n%s\n%s", before, after)
		}
	})
	s.step("power cut", func() {
		s.CutPower(one)
		s.served(all, two, three)
		s.PowerOn(one)
	})
	s.step("move", func() { s.gather(all, one) })
	s.step("pulled cable", func() {
		s.Net.Unplug(one.Number, true)
		s.served(all, two, three)
		s.Net.Unplug(one.Number, false)
		s.served(all)
	})
	s.step("reboot of all", func() {
		var off sync.WaitGroup
		for _, m := range s.Machines {
			off.Go(m.powerOff)
		}
		off.Wait()
		s.PowerOn(s.Machines...)
		s.served(all)
		two.Soon("edgeraft status", "Everything is fine.")
	})
}

func (s *Site) dockerByHand() {
	const name, orders = "my-shop", "/var/lib/docker/volumes/shop_orders/_data"
	shop := []Stock{StockProject}
	allowOverlaps := s.ForbidOverlaps(StockProject.Process)
	defer allowOverlaps()

	// The project's own stop time counts, and the dollar signs of its file keep their meaning.
	was := s.Holder(name)
	was.Says("cd "+orders+" && rm -f state && touch slow && edgeraft service move my-shop && rm slow && cat state", "saved")
	if out, err := was.Shell("docker start shop-web-1"); err == nil {
		s.T.Errorf("a container starts on a standby: %s", out)
	}
	was.Says("edgeraft service logs my-shop", "working")

	holder := s.Holder(name)
	holder.Says("docker exec -u 0 shop-web-1 touch /sick")
	was.Soon("edgeraft service status my-shop", "failing on "+holder.Name()+": the container web is unhealthy")
	was.Says("edgeraft service stop my-shop")
	holder.Says("docker rm shop-web-1 && edgeraft service start my-shop")

	// Neither the supervisor nor dockerd is needed to end the containers.
	holder = s.Holder(name)
	holder.Says("systemctl kill --signal=STOP --kill-whom=main docker edgeraft-service@my-shop")
	s.served(shop, Without(s.Machines, holder)...)
	holder.Says("systemctl kill --signal=CONT --kill-whom=main docker")
	s.served(shop)
	allowOverlaps()

	standby := Without(s.Machines, s.Holder(name))[0]
	_, _ = standby.Shell("cd /srv/shop && docker compose up -d") // fails if the supervisor is faster
	standby.Soon("edgeraft service status my-shop", "started by hand")
	standby.Soon("! pgrep httpd && docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' shop-web-1", "no")
	standby.Says("edgeraft service remove my-shop && docker inspect -f '{{.HostConfig.RestartPolicy.Name}}' shop-web-1", "unless-stopped")
	if text := standby.Says("cat /srv/shop/compose.yaml"); text != strings.TrimSpace(shopFile) {
		s.T.Errorf("the Compose file was changed:\n%s", text)
	}
	standby.Write("/srv/proxy/compose.yaml", "services:\n  web:\n    image: lab/busybox\nnetworks:\n  default:\n    name: lan\n    external: true\n")
	standby.refuses("edgeraft service add proxy --compose /srv/proxy", "the external network lan is missing")
	standby.Says("docker rmi --force lab/busybox")
	standby.refuses("edgeraft service add my-shop", "the image lab/busybox is missing")
	standby.refuses("echo '# older' >>/srv/shop/compose.yaml && edgeraft service add my-shop", "differs from the file")
}
