package serve

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/control"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/hostguard"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
)

// runnerFlags are the flags for a test runner that starts the command.
type runnerFlags struct {
	Control        string `placeholder:"ADDRESS" env:"OTTLA_CONTROL" help:"Serve the control API at PORT or HOST:PORT: reset, faults and waits, as JSON over HTTP. Port 0 takes a free one."`
	ControlToken   string `placeholder:"SECRET" env:"OTTLA_CONTROL_TOKEN" help:"Secret that the control API needs. Default: none on loopback, otherwise a random one"`
	AllowDiskReset bool   `help:"Let /clean and /reset of the control API delete the data on disk."`
	JSON           bool   `name:"json" help:"When ready, print the addresses as one line of JSON."`
	ExitWithStdin  bool   `help:"Stop when stdin closes, as it does when the program that started ottla ends."`

	control controlSite
}

// controlSite is the HTTP server of the control API.
type controlSite struct {
	site
	api      *control.API // nil without --control
	newToken string       // empty unless the command has made one up
	board    *switchboard.Board
}

// serveControl starts the API before the cluster, so that its probes respond while a node waits for the others.
func (c *Cmd) serveControl(log *slog.Logger) error {
	addr, err := c.controlAddr()
	if addr == "" || err != nil {
		return err
	}
	s := &c.control
	if err := s.listenFor("--control", addr); err != nil {
		return err
	}

	if c.ControlToken == "" && !hostguard.IsLocal(s.addr()) {
		s.newToken = rand.Text()
		c.ControlToken = s.newToken
	}
	s.api = control.New(c.ControlToken)
	s.serve(newServer(s.api, log), func(err error) {
		if !errors.Is(err, http.ErrServerClosed) {
			log.Error("the control API has stopped", "error", err)
		}
	})
	return nil
}

// controlAddr returns HOST:PORT, or "" without --control.
func (c *Cmd) controlAddr() (string, error) {
	if c.Control == "" || os.Getenv(ChildEnv) != "" { // a node of --procs inherits its parent's variable
		for _, flag := range []string{"control-token", "allow-disk-reset"} {
			if c.has(flag) {
				return "", cli.Usagef("--%s is for the control API: add --control PORT", flag)
			}
		}
		return "", nil
	}
	addr := c.Control
	if !strings.Contains(addr, ":") {
		addr = ":" + addr
	}
	host, port, _ := net.SplitHostPort(addr)
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return "", cli.Usagef("--control %s: expected PORT or HOST:PORT, such as 9644", c.Control)
	}
	if host == "" {
		host = c.dev.host()
	}
	return net.JoinHostPort(host, port), nil
}

// reachable returns an address at which a program on this machine reaches a listener. The name localhost would not do,
// because some runtimes try only ::1.
func reachable(addr string) string {
	if host, port, _ := net.SplitHostPort(addr); net.ParseIP(host).IsUnspecified() {
		return "127.0.0.1:" + port
	}
	return addr
}

// attachControl makes the API ready. k is nil unless all brokers are in this process. board is nil without a console.
func (c *Cmd) attachControl(k *fakebroker.Cluster, board *switchboard.Board, services control.Services) {
	if c.control.api == nil {
		return
	}
	if board == nil {
		board = switchboard.New(k, func(int32, time.Time, error) {})
	}
	c.control.board = board
	target := control.Target{Cluster: k, Board: board, MayErase: c.AllowDiskReset, Services: services}
	if c.dev != nil {
		target.SchemasTopic = c.dev.Setup.Registry.Topic
	}
	c.control.api.Attach(target)
}

// close ends all calls, and the starts of brokers. It may be called again.
func (s *controlSite) close() {
	s.site.close()
	if s.board != nil {
		s.api.Close()
		s.board.Close()
		s.board = nil
	}
}

// ready returns the part of the ready line for the API.
func (s *controlSite) ready() string {
	switch {
	case s.api == nil:
		return ""
	case s.newToken == "":
		return " control=" + s.reachableURL()
	}
	return " control=" + s.reachableURL() + " control.token=" + s.newToken
}
