package serve

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/wire/keystore"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Security has the flags of 'ottla serve' for authentication, TLS and ACLs.
type Security struct {
	Sasl      []string `env:"OTTLA_SASL" placeholder:"USER:PASSWORD[:MECHANISM]" sep:"none" help:"Add a user, and require SASL authentication: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512, or only the mechanisms that you name. Other users of this machine can read command lines, so prefer the environment or @FILE, with one user on each line and # for comments (may be repeated)"`
	TLS       string   `name:"tls" placeholder:"DIR" help:"Use TLS with the certificate DIR/tls.crt and the key DIR/tls.key (PEM). If DIR is empty or does not exist, make them there, with an authority that clients can trust: DIR/ca.pem."`
	ACL       bool     `name:"acl" help:"Refuse what no ACL allows. Add ACLs with 'ottla acls set', as a --superuser."`
	Superuser []string `placeholder:"USER" sep:"none" help:"With --acl: this user may do everything, such as admin or User:CN=admin,OU=ops (may be repeated)."`

	mechanisms []string // that clients can use
	accounts   []userFlag
}

// saslMechanisms are the mechanisms for users with passwords. The last one is the strongest.
var saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}

// options adds the broker options for the flags. Its errors are usage errors, and never contain a password.
func (s *Security) options(opts *[]fakebroker.Option, c *Cmd) error {
	users, err := s.Users()
	if err != nil {
		return err
	}
	if c.dev != nil {
		for name, password := range c.dev.Setup.Users {
			*opts = append(*opts, fakebroker.User(name, password))
		}
	}
	for _, u := range users {
		*opts = append(*opts, fakebroker.User(u.name, u.Password))
	}
	if len(users) == 0 && c.has("sasl") {
		return errors.New("--sasl is empty: name a user, or leave out the flag for a broker without this protection")
	}
	if _, set := c.properties["sasl.enabled.mechanisms"]; set {
		s.mechanisms = config.SplitList(c.properties["sasl.enabled.mechanisms"])
	} else if len(users) > 0 {
		*opts = append(*opts, fakebroker.Config("sasl.enabled.mechanisms", strings.Join(s.mechanisms, ",")))
	}
	if s.TLS != "" {
		conf, err := s.certificate(append(c.hosts, c.dev.host())...)
		if err != nil {
			return fmt.Errorf("--tls %s: %w", s.TLS, err)
		}
		*opts = append(*opts, fakebroker.TLS(conf))
	}
	noSuperuser := len(s.Superuser) == 0 && c.properties["super.users"] == ""
	switch {
	case s.ACL && noSuperuser && c.Data == nil:
		return errors.New("--acl needs a --superuser: no other user could add ACLs")
	case !s.ACL && len(s.Superuser) > 0:
		return errors.New("--superuser needs --acl: without it, everybody may do everything")
	case s.ACL:
		*opts = append(*opts, fakebroker.ACLs())
	}
	for _, u := range cli.ParsePrincipals(s.Superuser) {
		*opts = append(*opts, fakebroker.SuperUser(u))
	}
	if c.listensByFlags {
		return c.secureNode()
	}
	if _, usesSASL := security.ListenersUse(c.properties); len(users) > 0 && c.properties["listeners"] != "" &&
		!usesSASL {
		return errors.New("--sasl: none of the listeners asks for a login: make one SASL_PLAINTEXT, or remove the settings for listeners")
	}
	return nil
}

// certificate reads the files of --tls. It makes them if the directory is empty or missing.
func (s *Security) certificate(hosts ...string) (*tls.Config, error) {
	files, err := os.ReadDir(s.TLS)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && len(files) == 0) {
		err = makeCertificates(s.TLS, hosts)
	}
	if err != nil {
		return nil, err
	}
	key, chain, err := s.readKeyPair()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; name an empty directory to get certificates for tests", err)
	} else if err != nil {
		return nil, err
	}
	file := keystore.File{Names: keystore.Names{KeyPassword: "ssl.key.password, " +
		"with ssl.keystore.location instead of --tls"}}
	store, err := file.Read([]byte(key+"\n"+chain), true)
	if err != nil {
		return nil, fmt.Errorf("tls.key and tls.crt: %w", err)
	}
	return &tls.Config{Certificates: []tls.Certificate{store.Certificate()}, MinVersion: tls.VersionTLS12}, nil
}

// readKeyPair returns the PEM text of the two files in the directory of --tls.
func (s *Security) readKeyPair() (key, chain string, err error) {
	keyData, keyErr := text.ReadFile(filepath.Join(s.TLS, "tls.key"))
	chainData, chainErr := text.ReadFile(filepath.Join(s.TLS, "tls.crt"))
	return string(keyData), string(chainData), cmp.Or(chainErr, keyErr)
}

// makeCertificates writes a key, a certificate for hosts and this machine, and their authority. The authority's key is
// discarded.
func makeCertificates(dir string, hosts []string) error {
	hosts = slices.Compact(append(hosts, "127.0.0.1", "::1"))
	if name, err := os.Hostname(); err == nil && name != "" {
		hosts = append(hosts, name)
	}
	ca := fakebroker.NewAuthority()
	both := ca.ServerPEM(fakebroker.ForHosts("localhost", hosts...))
	_, cert := pem.Decode(both) // the key comes first
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(filepath.Join(dir, "tls.key"), bytes.TrimSuffix(both, cert), 0o600),
		os.WriteFile(filepath.Join(dir, "tls.crt"), cert, 0o644),
		os.WriteFile(filepath.Join(dir, "ca.pem"), ca.PEM(), 0o644), // clients may run as another user
	)
}

// protocol returns the security.protocol that clients need.
func (s *Security) protocol() string {
	switch {
	case s.TLS != "" && len(s.accounts) > 0:
		return "SASL_SSL"
	case s.TLS != "":
		return "SSL"
	case len(s.accounts) > 0:
		return "SASL_PLAINTEXT"
	}
	return "PLAINTEXT"
}

// ready returns the part of the ready line with security.protocol. It is empty for PLAINTEXT.
func (s *Security) ready() string {
	if s.protocol() == "PLAINTEXT" {
		return ""
	}
	return " security.protocol=" + s.protocol()
}

// explain prints the properties that clients need, without a password.
func (s *Security) explain(w io.Writer) {
	if s.protocol() == "PLAINTEXT" {
		return
	}
	fmt.Fprintln(w, "ottla: clients need these properties, for example in a file for 'ottla doctor --config FILE':")
	for _, p := range s.clientProperties("...") {
		fmt.Fprintf(w, "%s=%s\n", p[0], p[1])
	}
}

// clientProperties are the keys and values with which the first user connects.
func (s *Security) clientProperties(password string) [][2]string {
	all := [][2]string{{"security.protocol", s.protocol()}}
	ca := filepath.ToSlash(absolute(filepath.Join(s.TLS, "ca.pem"))) // in properties a backslash is an escape
	// Without ca.pem the user has brought a certificate, and clients trust its authority already.
	if _, err := os.Stat(ca); s.TLS != "" && err == nil {
		all = append(all, [2]string{"ssl.truststore.type", "PEM"}, [2]string{"ssl.truststore.location", ca})
	}
	if len(s.accounts) == 0 {
		return all
	}
	module, escape := "scram.ScramLoginModule", strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	if s.mechanism() == "PLAIN" {
		module = "plain.PlainLoginModule"
	}
	return append(all, [2]string{"sasl.mechanism", s.mechanism()}, [2]string{"sasl.jaas.config",
		fmt.Sprintf(`org.apache.kafka.common.security.%s required username="%s" password="%s";`, module, escape(s.first().name), escape(password))})
}

// mechanism returns the strongest mechanism that clients can use.
func (s *Security) mechanism() string {
	for _, m := range slices.Backward(saslMechanisms) {
		if slices.Contains(s.mechanisms, m) {
			return m
		}
	}
	return "PLAIN"
}
