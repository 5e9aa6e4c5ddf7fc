package security

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire/keystore"
)

// Keys is the TLS configuration of one listener. New connections get the current files and dynamic configs. If those
// cannot be used, the old configuration stays in use, with one warning.
type Keys struct {
	listener string
	sasl     bool
	log      *slog.Logger

	mu    sync.Mutex
	files *keystore.Watched
	texts []string // the values of config.Keystores from which files was made
}

// NewKeys makes the Keys of a listener from its ssl.* configs. With sasl, clients log in after the handshake.
func NewKeys(c *config.Layers, listener string, sasl bool, log *slog.Logger) (*Keys, error) {
	k := &Keys{listener: listener, sasl: sasl, log: log}
	var err error
	k.files, k.texts, err = k.read(c)
	if unsupported, _ := (stores{config: c.Listener(listener)}).algorithms(new(tls.Config)); unsupported != nil {
		log.Warn("these TLS versions or cipher suites are not supported, and are left out", "listener", listener,
			"names", unsupported)
	}
	return k, err
}

func (k *Keys) read(c *config.Layers) (*keystore.Watched, []string, error) {
	own := c.Dynamic(func(name string) bool { return slices.Contains(config.Keystores, config.BaseName(name)) }).Listener(k.listener)
	files, err := keystore.Watch(stores{own, k.sasl}.build, own.String("ssl.keystore.location"), own.String("ssl.truststore.location"))
	return files, k.textsOf(c), err
}

func (k *Keys) textsOf(c *config.Layers) (texts []string) {
	for _, name := range config.Keystores {
		texts = append(texts, c.Listener(k.listener).String(name))
	}
	return texts
}

// TLS returns the configuration for the listener.
func (k *Keys) TLS() *tls.Config {
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		k.mu.Lock()
		files := k.files
		k.mu.Unlock()
		return current(files, k.log), nil
	}}
}

// Check returns an error if the listener cannot switch to these dynamic configs.
func (k *Keys) Check(c *config.Layers) error {
	k.mu.Lock()
	texts, files := k.texts, k.files
	k.mu.Unlock()
	if slices.Equal(texts, k.textsOf(c)) {
		return nil
	}
	fresh, _, err := k.read(c)
	if err != nil {
		own := c.Listener(k.listener)
		return fmt.Errorf("org.apache.kafka.common.errors.InvalidConfigurationException: Failed to load %s SSL keystore %s: %w",
			own.String("ssl.keystore.type"), own.String("ssl.keystore.location"), err)
	}
	old, _, _ := files.Current()
	now, _, _ := fresh.Current()
	return compatible(c, old, now)
}

// Follow applies dynamic configs that were altered.
func (k *Keys) Follow(c *config.Layers) {
	k.mu.Lock()
	same := slices.Equal(k.texts, k.textsOf(c))
	k.mu.Unlock()
	if same {
		return
	}
	files, texts, err := k.read(c)
	if err != nil {
		k.log.Warn("the altered ssl configs of a listener cannot be used; new connections use the old ones", "listener", k.listener, "error", oneLine(err))
		return
	}
	k.mu.Lock()
	k.files, k.texts = files, texts
	k.mu.Unlock()
	k.log.Info("new connections use the altered ssl configs", "listener", k.listener)
}

// compatible returns an error if the new certificate changes the subject or drops a name, unless the configs allow
// that.
func compatible(c *config.Layers, old, now *tls.Config) error {
	a, b := old.Certificates[0].Leaf, now.Certificates[0].Leaf
	was, _ := SubjectName(a.RawSubject)
	is, err := SubjectName(b.RawSubject)
	if err != nil {
		return err
	}
	if was != is && !c.Bool("ssl.allow.dn.changes") {
		return fmt.Errorf("org.apache.kafka.common.config.ConfigException: Keystore DistinguishedName does not match: "+
			" existing={alias=kafka, DN=%s}, new={alias=kafka, DN=%s}", was, is)
	}
	before, after := alternativeNames(a), alternativeNames(b)
	for _, name := range before {
		if !slices.Contains(after, name) && !c.Bool("ssl.allow.san.changes") {
			return fmt.Errorf("org.apache.kafka.common.config.ConfigException: "+
				"Keystore SubjectAltNames do not match:  existing={alias=kafka, SAN=[%s]}, new={alias=kafka, SAN=[%s]}",
				strings.Join(before, ", "), strings.Join(after, ", "))
		}
	}
	return nil
}

// current returns the configuration for the next connection.
func current(files *keystore.Watched, log *slog.Logger) *tls.Config {
	conf, again, err := files.Current()
	switch {
	case err != nil:
		log.Warn("a changed file of keys or certificates cannot be used; new connections use what was read before", "error", oneLine(err))
	case again:
		log.Info("read the files of keys and certificates again")
	}
	return conf
}

func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
