package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// RegistryCmd runs a registry.
type RegistryCmd struct {
	cli.Connection
	Host          string `default:"127.0.0.1" help:"Address to listen on. Use 0.0.0.0 for clients on other machines. The registry has no authentication."`
	Port          int    `default:"8081" help:"TCP port. 0 takes a free one."`
	SchemasTopic  string `default:"_schemas" placeholder:"NAME" help:"Topic that stores the schemas. It is created if it is missing."`
	Compatibility string `default:"BACKWARD" placeholder:"LEVEL" help:"Default compatibility level: NONE, BACKWARD, FORWARD, FULL, or one of the last three with _TRANSITIVE."`
	LogLevel      string `default:"warn" enum:"debug,info,warn,error" help:"Log to stderr from this level on: debug, info, warn or error."`
}

// Help adds the limits to --help.
func (c *RegistryCmd) Help() string {
	return "Limits: a request has at most 8 MiB and a schema 2 MiB. A schema must also fit into one record of the topic, " +
		"which is 1 MiB unless max.message.bytes is raised. It may refer to 1,000 other schemas of 4 MiB together, 100 levels deep. " +
		"fakebroker/docs/registry.md has the limits of each format."
}

// Run serves until ctx ends, and then finishes the requests in progress.
func (c *RegistryCmd) Run(ctx context.Context, io cli.Streams) error {
	var level slog.Level
	_ = level.UnmarshalText([]byte(c.LogLevel)) // kong has checked it
	c.Logger = slog.New(slog.NewTextHandler(io.Err, &slog.HandlerOptions{Level: level}))
	l, err := net.Listen("tcp", net.JoinHostPort(c.Host, strconv.Itoa(c.Port)))
	if errno.Is(err, syscall.EADDRINUSE) {
		return cli.WithExitCode(cli.ExitConnect,
			fmt.Errorf("registry serve: port %d is taken: stop the program that uses it, or use another --port (0 takes a free one)", c.Port))
	} else if err != nil {
		return cli.WithExitCode(cli.ExitConnect, fmt.Errorf("registry serve: %w", err))
	}
	defer l.Close()
	return c.WithSession(ctx, io, func(s *cli.Session) error {
		r, err := registry.New(ctx, s.Client, registry.Topic(c.SchemasTopic), registry.Compatibility(c.Compatibility), registry.Logger(c.Logger))
		if err != nil {
			return err
		}
		srv := newServer(r, c.Logger)
		srv.ReadTimeout = time.Minute
		ended := make(chan error, 1)
		go func() { ended <- srv.Serve(l) }() // Shutdown ends it
		// The one line that scripts wait for.
		io.Printf("ready registry=http://%s\n", l.Addr())
		select {
		case err = <-ended:
			err = fmt.Errorf("registry serve: %w", err)
		case <-ctx.Done():
			closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
			defer cancel()
			err = srv.Shutdown(closing)
		}
		return errors.Join(err, r.Close())
	})
}
