package main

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

// connection are the flags of every command that talks to a cluster.
type connection struct {
	Bootstrap     string            `name:"bootstrap-server" short:"b" env:"OTTLA_BOOTSTRAP" placeholder:"HOST:PORT,..." help:"Brokers to connect to (default: bootstrap.servers of the properties, or localhost:9092)."`
	CommandConfig string            `name:"command-config" placeholder:"FILE" help:"A properties file of a Java client, for TLS and logins, for example."`
	Property      map[string]string `name:"property" short:"X" placeholder:"KEY=VALUE" mapsep:"none" help:"Set one property by Kafka's name. It wins over the file (may be repeated)."`

	logger *slog.Logger `kong:"-"` // of the client. Nil: commands print what matters themselves
}

const (
	defaultBootstrap = "localhost:9092"
	// connectTimeout is how long a command tries to reach a broker, unless default.api.timeout.ms is set.
	connectTimeout = 10 * time.Second
	// silence is how long it does so without a word.
	silence = 3 * time.Second
)

// session is a command's connection to a cluster.
type session struct {
	cl       *client.Client
	adm      *admin.Admin
	producer producer.Config
	txn      txn.Config // without the producer
	consumer consumer.Config
	patience time.Duration // with a cluster that does not respond
}

// open connects. It fails with exitUsage for wrong properties, with exitConnect when no broker answers or the login is
// refused.
func (c *connection) open(ctx context.Context, io streams) (*session, error) {
	watch := &dialWatch{}
	s, properties, err := c.prepare(watch)
	if err != nil {
		return nil, err
	}
	s.patience = connectTimeout
	if _, set := properties["default.api.timeout.ms"]; set {
		s.patience = s.cl.Config().APITimeout
	}
	if err := s.reach(ctx, io, s.patience, watch); err != nil {
		s.close(ctx)
		return nil, err
	}
	return s, nil
}

// prepare reads the flags and the properties. It does not connect.
func (c *connection) prepare(watch client.Observer) (*session, map[string]string, error) {
	cfg, s := client.DefaultConfig(), &session{producer: producer.DefaultConfig(), txn: txn.DefaultConfig(), consumer: consumer.DefaultConfig()}
	cfg.AutoCreateTopics = false // a misspelt name must not become a topic
	if cfg.Logger = c.logger; c.logger == nil {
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
	if s.cl, err = client.New(func(out *client.Config) { *out = cfg }); err != nil {
		return nil, nil, c.wrong(err)
	}
	s.adm = admin.New(s.cl)
	return s, properties, nil
}

// wrong is the error for wrong properties.
func (c *connection) wrong(err error) error {
	if c.CommandConfig != "" {
		err = fmt.Errorf("%w\nottla: the properties come from %s and -X", err, c.CommandConfig)
	}
	return usageError(err)
}

// configure writes properties to every configuration that they are for.
func (s *session) configure(cfg *client.Config, properties map[string]string) error {
	client.Properties(properties)(cfg)
	consumer.Properties(properties)(&s.consumer)
	txn.Properties(properties)(&s.txn)
	properties = maps.Clone(properties)
	for _, key := range []string{"transactional.id", "transaction.timeout.ms"} {
		delete(properties, key) // s.txn has them
	}
	producer.Properties(properties)(&s.producer)
	return s.producer.Validate()
}

// properties are those of the file with those of the command line over them.
func (c *connection) properties() (map[string]string, error) {
	properties := map[string]string{}
	if c.CommandConfig != "" {
		f, err := os.Open(c.CommandConfig)
		if err != nil {
			return nil, fmt.Errorf("--command-config: %w", err)
		}
		defer f.Close()
		if properties, err = client.ReadProperties(f); err != nil {
			return nil, fmt.Errorf("--command-config %s: %w", c.CommandConfig, err)
		}
	}
	for k, v := range c.Property {
		properties[k] = v
	}
	return properties, nil
}

// reach waits until a broker has answered and says after a while why none does.
func (s *session) reach(ctx context.Context, io streams, patience time.Duration, watch *dialWatch) error {
	bounded, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	done := make(chan error, 1)
	go func() { // ends with its request, which ends with bounded
		req := message.NewMetadataRequest()
		req.Topics = []message.MetadataRequestTopic{} // none
		_, err := s.cl.Request(bounded, client.AnyBroker().Versions(1, 0), req)
		done <- err
	}()
	ticker := time.NewTicker(silence)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if addr, err := watch.last(); err != nil {
				fmt.Fprintf(io.err, "ottla: still trying %s: %v\n", addr, err)
			}
			continue
		case err := <-done:
			if err == nil {
				return nil
			}
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			seeds := strings.Join(s.cl.Config().Seeds, ",")
			if _, cause := watch.last(); cause != nil && errors.Is(err, context.DeadlineExceeded) {
				err = cause // what a connection failed of says more than that time is over
			}
			if errors.Is(err, client.ErrAuth) { // it says what to do
				return withExitCode(exitConnect, fmt.Errorf("cannot connect to %s: %w", seeds, err))
			}
			return withExitCode(exitConnect, fmt.Errorf("cannot connect to %s: %w\nottla: is a broker running there? 'ottla doctor' checks each step. Use -b HOST:PORT or OTTLA_BOOTSTRAP for another one, and --command-config FILE or -X key=value for TLS and logins", seeds, err))
		}
	}
}

// close ends the session, whatever ended the command.
func (s *session) close(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	s.cl.Shutdown(ctx)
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
func (c *connection) on(ctx context.Context, io streams, work func(s *session) error) error {
	s, err := c.open(ctx, io)
	if err != nil {
		return err
	}
	defer s.close(ctx)
	err = work(s)
	if errors.Is(err, client.ErrAuth) {
		return withExitCode(exitConnect, err)
	}
	return err
}

// warningsTo is a logger for commands that wait for records, and have to say why none come.
func warningsTo(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
}
