package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	_ "github.com/ottla-kafka/ottla/client/sasl/gssapi" // SASL mechanisms that properties may choose
	_ "github.com/ottla-kafka/ottla/client/sasl/oidc"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Connection holds the flags of every command that connects to a cluster.
type Connection struct {
	Bootstrap     string            `name:"bootstrap-server" short:"b" aliases:"brokers,bootstrap-servers,broker-list" env:"OTTLA_BOOTSTRAP" placeholder:"HOST:PORT,..." help:"Brokers to connect to. Default: bootstrap.servers of the properties, KAFKA_BOOTSTRAP_SERVERS, or localhost:9092"`
	CommandConfig string            `name:"command-config" aliases:"F,consumer.config,producer.config" placeholder:"FILE" help:"Properties file of a Java or librdkafka client, for example with TLS and authentication."`
	Property      map[string]string `name:"property" short:"X" aliases:"command-property,consumer-property,producer-property" placeholder:"KEY=VALUE" mapsep:"none" help:"Set a client property. It wins over the file (may be repeated)."`
	Profile       string            `placeholder:"NAME" help:"Use the settings saved with 'ottla profiles set'. Default: OTTLA_PROFILE, or the current profile."`

	Logger *slog.Logger `kong:"-"` // for the client; nil discards its log

	noProfile      bool // use only the fields above, and not OTTLA_PROFILE or the current profile
	bootstrapTyped bool // -b is on the command line, not only in the environment
	registryTyped  bool // the same for -r
}

// AfterApply is called by kong after parsing.
func (c *Connection) AfterApply(line *kong.Context) error {
	typed := func(flag string) bool {
		return slices.ContainsFunc(line.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == flag })
	}
	c.bootstrapTyped, c.registryTyped = typed("bootstrap-server"), typed("registry")
	if c.Profile == "" && typed("profile") { // an unset variable of a script must not choose the current profile
		return errors.New("--profile is empty: name a profile, or leave out the flag")
	}
	return nil
}

const (
	defaultBootstrap = "localhost:9092"
	// connectTimeout is how long a command tries to reach a broker, unless default.api.timeout.ms is set.
	connectTimeout = 10 * time.Second
	// NoticeDelay is how long a command waits for a cluster before it says why it is waiting.
	NoticeDelay = 3 * time.Second
)

// Session is a command's connection to a cluster.
type Session struct {
	Client   *client.Client
	Admin    *admin.Admin
	Producer producer.Config
	Txn      txn.Config // its Producer field is not filled in
	Consumer consumer.Config
	Timeout  time.Duration // how long to wait for a cluster that does not respond

	topicNames, groupNames []string // for suggestions; nil before the first name that does not exist
}

// open connects. It fails with ExitUsage for wrong properties, and with ExitConnect if no broker responds or
// authentication fails.
func (c *Connection) open(ctx context.Context, io Streams) (*Session, error) {
	watch := &dialWatch{}
	s, properties, err := c.Prepare(io, watch)
	if err != nil {
		return nil, err
	}
	s.Timeout = connectTimeout
	if _, set := properties["default.api.timeout.ms"]; set {
		s.Timeout = s.Client.Config().APITimeout
	}
	if err := s.awaitBroker(ctx, io, s.Timeout, watch); err != nil {
		s.Close(ctx)
		return nil, err
	}
	return s, nil
}

// Prepare builds a session from the flags and the properties, and prints warnings about them. It does not connect.
func (c *Connection) Prepare(io Streams, watch client.Observer) (*Session, map[string]string, error) {
	s := &Session{Producer: producer.DefaultConfig(), Txn: txn.DefaultConfig(), Consumer: consumer.DefaultConfig()}
	cfg := client.DefaultConfig()
	cfg.AutoCreateTopics = false // a misspelt name must not become a topic
	cfg.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	profile, err := c.profile()
	if err != nil {
		return nil, nil, UsageError(err)
	}
	properties, err := c.properties(profile)
	if err != nil {
		return nil, nil, UsageError(err)
	}
	if err := s.configure(&cfg, properties); err != nil {
		return nil, nil, c.propertiesError(err, profile)
	}
	if seeds := c.bootstrap(profile, len(cfg.Seeds) > 0); seeds != "" {
		client.Seeds(strings.FieldsFunc(seeds, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })...)(&cfg)
	}
	if io.Dial != nil {
		client.Dialer(io.Dial)(&cfg)
	}
	cfg.Observers = append(cfg.Observers, watch)
	s.Client, err = client.New(func(out *client.Config) { *out = cfg })
	if err != nil {
		return nil, nil, c.propertiesError(err, profile)
	}
	profile.warnIfPublic(io.Err)
	if c.Logger == nil { // otherwise the client has logged them
		warnOfUnusedSettings(io.Err, s.Client.Config())
	}
	s.Admin = admin.New(s.Client)
	return s, properties, nil
}

// bootstrap returns the addresses to use, or "" for those of the properties.
func (c *Connection) bootstrap(profile *Profile, inProperties bool) string {
	fromVariable := !c.bootstrapTyped && c.Bootstrap == os.Getenv("OTTLA_BOOTSTRAP")
	switch {
	case profile != nil && inProperties && fromVariable: // the profile was named, so it wins
		return ""
	case c.Bootstrap != "" || inProperties:
		return c.Bootstrap
	}
	return cmp.Or(strings.TrimSpace(os.Getenv("KAFKA_BOOTSTRAP_SERVERS")), defaultBootstrap)
}

const connectAdvice = "is a broker running there? 'ottla doctor' checks each step. Use -b HOST:PORT or --profile NAME " +
	"for another cluster, and --command-config FILE or -X key=value for TLS and authentication"

// awaitBroker waits until a broker responds. Meanwhile it prints why the last attempt to connect failed.
func (s *Session) awaitBroker(ctx context.Context, io Streams, timeout time.Duration, watch *dialWatch) error {
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := make(chan error, 1)
	go func() { // ends with bounded
		_, err := s.Client.AwaitTopics(bounded)
		done <- err
	}()
	ticker := time.NewTicker(NoticeDelay)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if addr, err := watch.last(); err != nil {
				fmt.Fprintf(io.Err, "ottla: still trying %s: %v\n", addr, err)
			}
			continue
		case err := <-done:
			if err == nil {
				return nil
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			seeds := strings.Join(s.Client.Config().Seeds, ",")
			if _, cause := watch.last(); cause != nil && errors.Is(err, context.DeadlineExceeded) {
				err = cause // more useful than "deadline exceeded"
			}
			if errors.Is(err, client.ErrAuth) { // the error has its own hint
				return WithExitCode(ExitConnect, fmt.Errorf("cannot connect to %s: %w", seeds, err))
			}
			return WithExitCode(ExitConnect, fmt.Errorf("cannot connect to %s: %w\nottla: %s", seeds, err, connectAdvice))
		}
	}
}

// Close shuts the client down within a second, also if ctx has ended.
func (s *Session) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	s.Client.Shutdown(ctx)
}

// dialWatch is a client.Observer that records the result of the last attempt to connect.
type dialWatch struct {
	client.NopObserver
	mu   sync.Mutex
	addr string
	err  error
}

// Connected implements client.Observer.
func (w *dialWatch) Connected(e client.ConnectEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.addr, w.err = e.Addr, e.Err
}

func (w *dialWatch) last() (addr string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.addr, w.err
}

// WithSession connects, calls work, and disconnects. An authentication error gets the exit code ExitConnect.
func (c *Connection) WithSession(ctx context.Context, io Streams, work func(s *Session) error) error {
	s, err := c.open(ctx, io)
	if err != nil {
		return err
	}
	defer s.Close(ctx)
	err = work(s)
	if errors.Is(err, client.ErrAuth) {
		return WithExitCode(ExitConnect, err)
	}
	return err
}

// WarningLogger returns a logger for commands that wait for records and must show why none arrive.
func WarningLogger(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
}
