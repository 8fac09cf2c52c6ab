package systemd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

const (
	busName     = "org.freedesktop.systemd1"
	managerPath = dbus.ObjectPath("/org/freedesktop/systemd1")
	// privateBus serves root on systems without a D-Bus daemon.
	privateBus = "unix:path=/run/systemd/private"
	// callTimeout is the default of D-Bus.
	callTimeout = 25 * time.Second
	// The pause between two looks at a job doubles from firstPoll to maxPoll.
	firstPoll = 10 * time.Millisecond
	maxPoll   = 200 * time.Millisecond
)

// Manager is a connection to systemd. Its zero value connects with the first call, and again after a
// restart of the bus. It is safe for concurrent use.
type Manager struct {
	// Timeout limits each call. With 0, it is that of D-Bus.
	Timeout time.Duration

	mu   sync.Mutex
	conn *dbus.Conn
	// answer, if not nil, stands in for systemd in tests.
	answer func(path dbus.ObjectPath, method string, args []any) *dbus.Call
	// receiver gets the signals of that stand-in.
	receiver func(*dbus.Signal)
}

func (m *Manager) connect() (*dbus.Conn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.conn != nil && m.conn.Connected() {
		return m.conn, nil
	}
	conn, err := dbus.ConnectSystemBus()
	if err != nil {
		conn, err = dialPrivate()
	}
	if err != nil {
		return nil, fmt.Errorf("connect to systemd: %w", err)
	}
	m.conn = conn
	return conn, nil
}

func dialPrivate() (*dbus.Conn, error) {
	conn, err := dbus.Dial(privateBus)
	if err != nil {
		return nil, err
	}
	if err := conn.Auth([]dbus.Auth{dbus.AuthExternal(strconv.Itoa(os.Getuid()))}); err != nil {
		_ = conn.Close() // the first error has the cause
		return nil, err
	}
	// systemd may read the first message together with the end of the handshake, and then leaves it
	// unanswered until more arrives.
	ctx, cancel := context.WithTimeout(context.Background(), maxPoll)
	defer cancel()
	conn.Object(busName, managerPath).CallWithContext(ctx, "org.freedesktop.DBus.Peer.Ping", 0)
	return conn, nil
}

func (m *Manager) callOn(ctx context.Context, path dbus.ObjectPath, method string, args ...any) *dbus.Call {
	if m.answer != nil {
		return m.answer(path, method, args)
	}
	conn, err := m.connect()
	if err != nil {
		return &dbus.Call{Err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(m.Timeout, callTimeout))
	defer cancel()
	return conn.Object(busName, path).CallWithContext(ctx, method, 0, args...)
}

func (m *Manager) call(ctx context.Context, method string, args ...any) *dbus.Call {
	return m.callOn(ctx, managerPath, busName+".Manager."+method, args...)
}

// Reload makes systemd read its unit files again.
func (m *Manager) Reload(ctx context.Context) error {
	if err := m.call(ctx, "Reload").Err; err != nil {
		return fmt.Errorf("reload systemd: %w", err)
	}
	return nil
}

// Enable makes a unit start at boot, if it has an [Install] section.
func (m *Manager) Enable(ctx context.Context, unit string) error {
	if err := m.call(ctx, "EnableUnitFiles", []string{unit}, false, false).Err; err != nil {
		return fmt.Errorf("enable %s: %w", unit, err)
	}
	return m.Reload(ctx)
}

// Disable keeps a unit from starting at boot.
func (m *Manager) Disable(ctx context.Context, unit string) error {
	return m.call(ctx, "DisableUnitFiles", []string{unit}, false).Err
}

// startTransient starts a unit without a file, which systemd forgets when it has ended.
func (m *Manager) startTransient(ctx context.Context, unit string, settings []setting) error {
	type auxiliary struct {
		Name     string
		Settings []setting
	}
	settings = append(settings, setting{"CollectMode", dbus.MakeVariant("inactive-or-failed")})
	if err := m.call(ctx, "StartTransientUnit", unit, "fail", settings, []auxiliary{}).Err; err != nil {
		return fmt.Errorf("start %s: %w", unit, err)
	}
	return nil
}

// state is a row of ListUnitsByNames, which tells the state and the job of a unit at one instant.
type state struct {
	Name, Description string
	Load, Active, Sub string
	Following         string
	Path              dbus.ObjectPath
	Job               uint32
	JobType           string
	JobPath           dbus.ObjectPath
}

func (s state) down() bool { return s.Active == "inactive" || s.Active == "failed" }

// crashed relies on the gate's drop-in, with which only a unit that ends by itself waits for a restart.
func (s state) crashed() bool { return s.Sub == "auto-restart" }

// exited reports whether a unit stays active after its commands have ended (RemainAfterExit=).
func (s state) exited() bool { return s.Sub == "exited" }

// process is a row of GetUnitProcesses.
type process struct {
	Group   string
	PID     uint32
	Command string
}

func (m *Manager) hasProcess(ctx context.Context, unit string) (bool, error) {
	var processes []process
	if err := m.call(ctx, "GetUnitProcesses", unit).Store(&processes); err != nil {
		return false, fmt.Errorf("ask systemd for the processes of %s: %w", unit, err)
	}
	return len(processes) > 0, nil
}

func (m *Manager) state(ctx context.Context, unit string) (state, error) {
	var rows []state
	if err := m.call(ctx, "ListUnitsByNames", []string{unit}).Store(&rows); err != nil {
		return state{}, fmt.Errorf("ask systemd for %s: %w", unit, err)
	}
	if len(rows) != 1 {
		return state{}, fmt.Errorf("%q is not the name of a unit", unit)
	}
	return rows[0], nil
}

// await waits until the state of a unit fulfils a condition.
func (m *Manager) await(ctx context.Context, unit string, fulfilled func(state) bool) (state, error) {
	for pause := firstPoll; ; pause = min(2*pause, maxPoll) {
		s, err := m.state(ctx, unit)
		if err != nil {
			return s, err
		}
		if fulfilled(s) {
			return s, nil
		}
		if !clock.Sleep(ctx, pause) {
			return s, ctx.Err()
		}
	}
}

// properties reads the properties of one unit. After the first error, all values are zero.
type properties struct {
	get func(kind, name string, value any)
	err error
}

func (m *Manager) properties(ctx context.Context, path dbus.ObjectPath) *properties {
	p := new(properties)
	p.get = func(kind, name string, value any) {
		if p.err == nil {
			p.err = m.callOn(ctx, path, "org.freedesktop.DBus.Properties.Get", busName+"."+kind, name).Store(value)
		}
	}
	return p
}

// property returns a property of the interface kind, which is "Unit" or "Service".
func property[T any](p *properties, kind, name string) (value T) {
	p.get(kind, name, &value)
	return value
}
