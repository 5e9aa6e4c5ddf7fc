package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	_ "github.com/ottla-kafka/ottla/client/sasl/gssapi" // logins for --command-config
	_ "github.com/ottla-kafka/ottla/client/sasl/oidc"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Connection are the flags of every command that talks to a cluster.
type Connection struct {
	Bootstrap     string            `name:"bootstrap-server" short:"b" env:"OTTLA_BOOTSTRAP" placeholder:"HOST:PORT,..." help:"Brokers to connect to (default: bootstrap.servers of the properties, or localhost:9092)."`
	CommandConfig string            `name:"command-config" placeholder:"FILE" help:"A properties file of a Java client, for TLS and logins, for example."`
	Property      map[string]string `name:"property" short:"X" placeholder:"KEY=VALUE" mapsep:"none" help:"Set one property by Kafka's name. It wins over the file (may be repeated)."`

	Logger *slog.Logger `kong:"-"` // of the client. Nil: commands print what matters themselves
}

const (
	defaultBootstrap = "localhost:9092"
	// connectTimeout is how long a command tries to reach a broker, unless default.api.timeout.ms is set.
	connectTimeout = 10 * time.Second
	// NoticeDelay is how long it does so without a word.
	NoticeDelay = 3 * time.Second
)

// Session is a command's connection to a cluster.
type Session struct {
	Client   *client.Client
	Admin    *admin.Admin
	Producer producer.Config
	Txn      txn.Config // without the producer
	Consumer consumer.Config
	Timeout  time.Duration // with a cluster that does not respond
}

// open connects. It fails with ExitUsage for wrong properties, with ExitConnect when no broker answers or the login is
// refused.
func (c *Connection) open(ctx context.Context, io Streams) (*Session, error) {
	watch := &dialWatch{}
	s, properties, err := c.Prepare(watch)
	if err != nil {
		return nil, err
	}
	s.Timeout = connectTimeout
	if _, set := properties["default.api.timeout.ms"]; set {
		s.Timeout = s.Client.Config().APITimeout
	}
	if err := s.reach(ctx, io, s.Timeout, watch); err != nil {
		s.Close(ctx)
		return nil, err
	}
	return s, nil
}

// prepare reads the flags and the properties. It does not connect.
func (c *Connection) Prepare(watch client.Observer) (*Session, map[string]string, error) {
	cfg, s := client.DefaultConfig(), &Session{Producer: producer.DefaultConfig(), Txn: txn.DefaultConfig(), Consumer: consumer.DefaultConfig()}
	cfg.AutoCreateTopics = false // a misspelt name must not become a topic
	if cfg.Logger = c.Logger; c.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	properties, err := c.properties()
	if err == nil {
		err = s.configure(&cfg, properties)
	}
	if err != nil {
		return nil, nil, c.wrong(err)
	}
	switch {
	case c.Bootstrap != "":
		cfg.Seeds = strings.Split(c.Bootstrap, ",")
	case len(cfg.Seeds) == 0:
		cfg.Seeds = []string{defaultBootstrap}
	}
	cfg.Observers = append(cfg.Observers, watch)
	if s.Client, err = client.New(func(out *client.Config) { *out = cfg }); err != nil {
		return nil, nil, c.wrong(err)
	}
	s.Admin = admin.New(s.Client)
	return s, properties, nil
}

// wrong is the error for wrong properties.
func (c *Connection) wrong(err error) error {
	if c.CommandConfig != "" {
		err = fmt.Errorf("%w\nottla: the properties come from %s and -X", err, c.CommandConfig)
	}
	return UsageError(err)
}

// configure writes properties to every configuration that they are for.
func (s *Session) configure(cfg *client.Config, properties map[string]string) error {
	client.Properties(properties)(cfg)
	consumer.Properties(properties)(&s.Consumer)
	txn.Properties(properties)(&s.Txn)
	properties = maps.Clone(properties)
	for _, key := range []string{"transactional.id", "transaction.timeout.ms"} {
		delete(properties, key) // s.txn has them
	}
	producer.Properties(properties)(&s.Producer)
	return s.Producer.Validate()
}

// properties are those of the file with those of the command line over them.
func (c *Connection) properties() (properties map[string]string, err error) {
	properties = map[string]string{}
	if c.CommandConfig != "" {
		if properties, err = ReadProperties(c.CommandConfig); err != nil {
			return nil, fmt.Errorf("--command-config: %w", err)
		}
	}
	maps.Copy(properties, c.Property)
	return properties, nil
}

// ReadProperties reads a properties file. Its errors name the file.
func ReadProperties(file string) (map[string]string, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	properties, err := client.ReadProperties(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return properties, nil
}

// reach waits until a broker has answered and says after a while why none does.
func (s *Session) reach(ctx context.Context, io Streams, patience time.Duration, watch *dialWatch) error {
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	done := make(chan error, 1)
	go func() { // ends with its request, which ends with bounded
		req := message.NewMetadataRequest()
		req.Topics = []message.MetadataRequestTopic{} // none
		_, err := s.Client.Request(bounded, client.AnyBroker().Versions(1, 0), req)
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
				err = cause // what a connection failed of says more than that time is over
			}
			if errors.Is(err, client.ErrAuth) { // it says what to do
				return WithExitCode(ExitConnect, fmt.Errorf("cannot connect to %s: %w", seeds, err))
			}
			return WithExitCode(ExitConnect, fmt.Errorf("cannot connect to %s: %w\nottla: is a broker running there? 'ottla doctor' checks each step. Use -b HOST:PORT or OTTLA_BOOTSTRAP for another one, and --command-config FILE or -X key=value for TLS and logins", seeds, err))
		}
	}
}

// close ends the session, whatever ended the command.
func (s *Session) Close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	s.Client.Shutdown(ctx)
}

// dialWatch keeps why the last attempt to connect failed.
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

// on runs a command's work on a connection.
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

// WarningLogger is a logger for commands that wait for records, and have to say why none come.
func WarningLogger(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
}
