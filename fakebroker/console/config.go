package console

import (
	"log/slog"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// Config holds the settings of a console. Options change it.
type Config struct {
	// Registry is the URL of a schema registry. Empty: there is none.
	Registry string
	// RegistryClient takes the place of Registry.
	RegistryClient *serde.Registry
	// Faults is the cluster that the switches disturb. Nil: there are no switches.
	Faults *fakebroker.Cluster
	// Bootstrap is the address on the page and in copied commands. Empty: the client's first seed.
	Bootstrap string
	// ReadOnly refuses all changes.
	ReadOnly bool
	// Token opens the console. Empty: only this machine may ask.
	Token client.Secret
	// Logger gets each change at level info, and the console's own failures. Nil: slog.Default.
	Logger *slog.Logger
}

// Option changes the settings of a console.
type Option func(*Config)

// Registry sets the URL of a schema registry with Confluent's API. The console shows its schemas and decodes records with them.
// A login goes into the URL: http://USER:PASSWORD@HOST.
func Registry(url string) Option { return func(c *Config) { c.Registry = url } }

// RegistryClient is Registry with a client of your own, for a registry that needs a bearer token or settings for TLS.
func RegistryClient(r *serde.Registry) Option { return func(c *Config) { c.RegistryClient = r } }

// Faults adds switches that stop, pause and start the brokers of k, and split its network. k is the cluster of the console's client.
func Faults(k *fakebroker.Cluster) Option { return func(c *Config) { c.Faults = k } }

// Bootstrap sets the address on the page and in copied commands. Use it if people reach the cluster in another way than the console.
func Bootstrap(addr string) Option { return func(c *Config) { c.Bootstrap = addr } }

// ReadOnly removes all buttons that change something, and refuses such requests.
func ReadOnly() Option { return func(c *Config) { c.ReadOnly = true } }

// Token lets other machines use the console, and requires the secret from everybody. A browser opens /?token=SECRET once. Scripts send
// the header "Authorization: Bearer SECRET".
func Token(secret string) Option { return func(c *Config) { c.Token = client.Secret(secret) } }

// Logger sets the logger. The default is slog.Default.
func Logger(l *slog.Logger) Option { return func(c *Config) { c.Logger = l } }
