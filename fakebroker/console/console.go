package console

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/datatypes"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/switchboard"
)

// Console is a web console. It is an http.Handler for the path "/". Pages hold a stream open, so its server must have no ReadTimeout.
type Console struct {
	cfg      Config
	source   records.Source
	admin    *admin.Admin
	ofQuorum *client.Client  // for the watcher
	registry *serde.Registry // nil if there is none; source.Registry uses it
	watcher  *watch.Watcher
	mux      *http.ServeMux
	secret   string        // the CSRF token: each form has it, and no other site can read it
	run      string        // random; lets a page notice that the console was restarted
	streams  chan struct{} // a semaphore that limits the open streams
	clicks   clicks
	board    *switchboard.Board
	started  time.Time
	sentBack sentBack
	changes  recent[string] // the ids that the page's script has given its requests

	incomplete atomic.Pointer[incompleteDownload] // the last one

	mu       sync.Mutex // keeps a request from beginning while Close cancels life
	life     context.Context
	end      context.CancelFunc
	requests sync.WaitGroup
}

func init() {
	datatypes.UseInConsole = func(c any, types *datatypes.Set) { c.(*Console).source.Types = types }
}

// New returns a console for the cluster of a client. The console copies the client's settings and credentials, and
// opens its own connections. It opens none before the first page is requested.
func New(cl *client.Client, opts ...Option) (*Console, error) {
	if cl == nil {
		return nil, errors.New("console: the client is nil: make one with client.New")
	}
	c := &Console{secret: rand.Text(), run: rand.Text()[:8], streams: make(chan struct{}, maxStreams), started: time.Now()}
	for _, opt := range opts {
		opt(&c.cfg)
	}
	c.cfg.Bootstrap, c.cfg.Logger = cmp.Or(c.cfg.Bootstrap, cl.Config().Seeds[0]), cmp.Or(c.cfg.Logger, slog.Default())
	c.registry = c.cfg.RegistryClient
	if c.registry == nil && c.cfg.Registry != "" {
		var err error
		c.registry, err = seam.Connect(serde.URL(c.cfg.Registry))
		if field, ok := errors.AsType[*client.FieldError](err); ok {
			err = errors.New(field.Reason) // without the name of the property
		}
		if err != nil {
			return nil, fmt.Errorf("console: the registry %w", err)
		}
	}
	if c.registry != nil {
		c.source.Registry = seam.Wrap(c.registry)
	}
	settings := cl.Config()
	fence := &watch.Fence{Dial: settings.Dialer}
	if fence.Dial == nil {
		fence.Dial = new(net.Dialer).DialContext
	}
	own, err := client.New(func(c *client.Config) { *c = settings }, client.Dialer(fence.DialContext), client.AutoCreateTopics(false),
		client.PushMetrics(false), client.CloseTimeout(200*time.Millisecond)) // the console has nothing to save when it closes
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	c.ofQuorum, err = client.New(func(c *client.Config) { *c = own.Config() })
	if err != nil {
		return nil, errors.Join(fmt.Errorf("console: %w", err), own.Close())
	}
	c.source.Client, c.admin = own, admin.New(own)
	c.life, c.end = context.WithCancel(context.Background())
	c.board = switchboard.New(c.cfg.Faults, c.noteStart)
	c.watcher, c.mux = watch.New(c.source, c.ofQuorum, fence, c.preferredBroker), c.routes()
	return c, nil
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if !c.begin() {
		http.Error(w, "The console is closed.", http.StatusServiceUnavailable)
		return
	}
	defer c.requests.Done()
	ctx, cancel := context.WithCancel(q.Context())
	defer cancel()
	interrupted := make(chan struct{})
	stop := context.AfterFunc(c.life, func() { // Close does not wait for a slow browser
		defer close(interrupted)
		cancel()
		soon, conn := time.Now().Add(200*time.Millisecond), http.NewResponseController(w)
		_, _ = conn.SetReadDeadline(soon), conn.SetWriteDeadline(soon)
	})
	defer func() {
		if !stop() {
			<-interrupted
		}
	}()
	q = q.WithContext(ctx)
	if c.authorize(w, q) {
		c.mux.ServeHTTP(w, q)
	}
}

func (c *Console) begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.life.Err() != nil {
		return false
	}
	c.requests.Add(1)
	return true
}

// Close ends all requests and streams, and stops polling the cluster. Call it before http.Server.Shutdown, which would
// wait for the streams.
func (c *Console) Close() error {
	c.mu.Lock()
	c.end()
	c.mu.Unlock()
	c.requests.Wait()
	c.board.Close()
	c.watcher.Stop()
	if c.source.Registry != nil {
		c.source.Registry.Disconnect()
	}
	return errors.Join(c.ofQuorum.Close(), c.source.Client.Close())
}
