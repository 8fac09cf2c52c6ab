package agent

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// TestFeed: the watchdog is fed while the loop of the server turns, also with a slow card. It is not
// fed while the loop hangs, or after a write has been stuck for too long.
func TestFeed(t *testing.T) {
	for _, c := range []struct {
		name    string
		writing time.Duration // the age of the present write when the test begins
		hang    bool
		want    int // how often it is fed in a minute, with a deadline of 30 s
	}{
		{"idle", 0, false, 7},
		{"a card that takes half a minute", 30 * time.Second, false, 7},
		{"a card that takes four minutes", 4*time.Minute - time.Second, false, 7},
		{"a card that becomes stuck", 5*time.Minute - 25*time.Second, false, 3},
		{"a card that is stuck", time.Hour, false, 0},
		{"a loop that hangs", 0, true, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				ctx, stop := context.WithCancel(t.Context())
				began := time.Now()
				fed := 0
				notify := func(state string) {
					if state == "WATCHDOG=1" {
						fed++
					}
				}
				progress := func(ctx context.Context) (time.Duration, error) {
					if c.hang {
						<-ctx.Done()
						return 0, ctx.Err()
					}
					if c.writing == 0 {
						return 0, nil
					}
					return c.writing + time.Since(began), nil
				}
				var log strings.Builder
				m := &managerTask{log: slog.New(slog.NewTextHandler(&log, nil)), notify: notify, deadline: 30 * time.Second, progress: progress}
				done := make(chan struct{})
				go func() {
					defer close(done)
					m.feed(ctx)
				}()
				<-time.After(time.Minute)
				synctest.Wait()
				if fed != c.want {
					t.Errorf("fed %d times, want %d", fed, c.want)
				}
				if stuck := strings.Count(log.String(), "level=ERROR"); stuck > 1 || (stuck == 1) != (c.writing > 0 && c.want < 7) {
					t.Errorf("it logged %s", log.String())
				}
				stop()
				<-done
			})
		})
	}
}

func TestOnlyThePackagedAgentAnnouncesItsStop(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	for _, embedded := range []bool{false, true} {
		announced := false
		m := &managerTask{embedded: embedded, notify: func(state string) { announced = announced || state == "STOPPING=1" }}
		if err := m.run(ctx); err != nil || announced == embedded {
			t.Errorf("embedded: %v, announced: %v, error: %v", embedded, announced, err)
		}
	}
}

// TestNotify: messages of the agent reach the socket that the environment names.
func TestNotify(t *testing.T) {
	path := filepath.Join(testenv.ShortDir(t), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "6000000")
	t.Setenv("WATCHDOG_PID", "")
	m := newManagerTask(nil, slog.New(slog.DiscardHandler))
	if m.deadline != 6*time.Second || !Supervised() {
		t.Errorf("the watchdog's deadline is %v", m.deadline)
	}
	for given, want := range map[string]string{"Everything is fine.": "Everything is fine.", "cellar\nREADY=1 is missing": "cellar READY=1 is missing"} {
		m.status(given)
		buf := make([]byte, 1024)
		n, err := manager.Read(buf)
		if got := string(buf[:n]); err != nil || got != "STATUS="+want {
			t.Errorf("the manager was told %q, %v; want %q", got, err, want)
		}
	}
}
