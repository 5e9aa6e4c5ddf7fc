package serve

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// Security are the flags of 'ottla serve' about who may come in, and what for.
type Security struct {
	Sasl      []string `env:"OTTLA_SASL" placeholder:"USER:PASSWORD[:MECHANISM]" sep:"none" help:"Add a user. Clients must then log in, by PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; if you name mechanisms, only by those. Everybody on this machine can read command lines. To hide passwords, use @FILE, with a user on each line, or the environment (may be repeated)"`
	TLS       string   `name:"tls" placeholder:"DIR" help:"Use TLS with the certificate DIR/tls.crt and the key DIR/tls.key (PEM). If DIR is empty or does not exist, make them there, with an authority that clients can trust: DIR/ca.pem."`
	ACL       bool     `name:"acl" help:"Refuse what no ACL allows. Add ACLs with 'ottla acls set', as a --superuser."`
	Superuser []string `placeholder:"USER" sep:"none" help:"With --acl: this user may do everything, such as admin or User:CN=admin,OU=ops (may be repeated)."`

	mechanisms []string // that clients can use
	accounts   []userFlag
}

// saslMechanisms are those that the broker has for users with passwords. The last one is the best.
var saslMechanisms = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}

// options adds what the flags say. Its errors are about usage. No error has a password.
func (s *Security) options(opts *[]fakebroker.Option, c *Cmd) error {
	users, err := s.Users()
	if err != nil {
		return err
	}
	for _, u := range users {
		*opts = append(*opts, fakebroker.User(u.name, u.Password))
	}
	if len(users) == 0 && slices.Contains(c.given, "sasl") || s.TLS == "" && slices.Contains(c.given, "tls") { // an unset variable of a script
		return errors.New("--sasl or --tls is empty: give it a value, or leave out the flag for a broker without this protection")
	}
	if _, set := c.properties["sasl.enabled.mechanisms"]; set {
		s.mechanisms = strings.Split(c.properties["sasl.enabled.mechanisms"], ",")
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
	switch {
	case s.ACL && len(s.Superuser) == 0 && c.Data == nil && c.properties["super.users"] == "":
		return errors.New("--acl needs a --superuser: nobody else could add ACLs")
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
	if listeners := c.properties["listeners"]; len(users) > 0 && listeners != "" && !strings.Contains(strings.ToUpper(listeners+c.properties["listener.security.protocol.map"]), "SASL_") {
		return errors.New("--sasl: none of the listeners asks for a login: make one SASL_PLAINTEXT, or remove the settings for listeners")
	}
	return nil
}

// likeMechanism matches what a mistyped mechanism looks like: a word in capitals, or one with a part of a mechanism's name.
var likeMechanism = regexp.MustCompile(`^[A-Z]{4,}[A-Z0-9_-]*$|(?i:^(scram|sha|plain|gssapi|oauth)[\w -]*$)`)

// WarnOfMechanisms warns of passwords that seem to end with a mechanism. They may be real ones, so they count as they are, and are not shown.
func (s *Security) WarnOfMechanisms(w io.Writer) {
	for _, u := range s.accounts {
		i := strings.LastIndexByte(u.Password, ':')
		if i < 0 || !strings.HasSuffix(u.line, u.Password) { // a mechanism follows
			continue
		}
		if tail := u.Password[i+1:]; likeMechanism.MatchString(tail) || cli.Nearest(strings.ToUpper(tail), saslMechanisms) != "" {
			fmt.Fprintf(w, "ottla: --sasl: the password of %s includes its last colon and what follows, for that is no mechanism: there are %s\n",
				u.name, strings.Join(saslMechanisms, ", "))
		}
	}
}

// userFlag is a user, and the line of --sasl that names it.
type userFlag struct{ name, Password, line string }

// first is the first user. It has no name if there is none.
func (s *Security) first() userFlag {
	if len(s.accounts) == 0 {
		return userFlag{}
	}
	return s.accounts[0]
}

// users reads the values of --sasl, and collects the mechanisms.
func (s *Security) Users() (all []userFlag, err error) {
	named := map[string]bool{}
	for _, value := range s.Sasl {
		from := "--sasl"
		if file, ok := strings.CutPrefix(value, "@"); ok {
			text, err := os.ReadFile(file)
			if err != nil {
				return nil, fmt.Errorf("--sasl @%s: %w", file, err)
			}
			value, from = string(text), "--sasl @"+file
			if strings.TrimSpace(value) == "" { // else the broker would be open to everybody
				return nil, fmt.Errorf("%s: the file is empty: write a line USER:PASSWORD for each user", from)
			}
		}
		for line := range strings.Lines(strings.TrimSpace(value)) {
			line = strings.TrimRight(line, "\r\n")
			name, password, ok := strings.Cut(line, ":")
			if !ok || name == "" {
				return nil, fmt.Errorf("%s: expected USER:PASSWORD, such as ann:secret", from)
			}
			if i := strings.LastIndexByte(password, ':'); i >= 0 && slices.Contains(saslMechanisms, strings.ToUpper(password[i+1:])) {
				named[strings.ToUpper(password[i+1:])], password = true, password[:i]
			} else {
				named["any"] = true
			}
			all = append(all, userFlag{name, password, line})
		}
	}
	for _, m := range saslMechanisms {
		if named[m] || named["any"] {
			s.mechanisms = append(s.mechanisms, m)
		}
	}
	s.accounts = all
	return all, nil
}

// certificate reads the files of --tls. It makes them if the folder has nothing at all.
func (s *Security) certificate(hosts ...string) (*tls.Config, error) {
	files, err := os.ReadDir(s.TLS)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(files) == 0 {
		err = makeCertificates(s.TLS, hosts)
	}
	if err != nil {
		return nil, err
	}
	cert, err := tls.LoadX509KeyPair(filepath.Join(s.TLS, "tls.crt"), filepath.Join(s.TLS, "tls.key"))
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; name an empty folder to get certificates for tests", err)
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}, err
}

// makeCertificates writes the files for a broker on this machine. Nobody keeps the key of the authority.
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
	for name, text := range map[string][]byte{"ca.pem": ca.PEM(), "tls.crt": cert, "tls.key": bytes.TrimSuffix(both, cert)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// protocol is security.protocol for clients.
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

// ready is the rest of the ready line. Without security there is none.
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
	if _, err := os.Stat(ca); s.TLS != "" && err == nil {            // else the certificates are the user's own, and so is the authority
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

// mechanism is the best one that clients can use.
func (s *Security) mechanism() string {
	for _, m := range slices.Backward(saslMechanisms) {
		if slices.Contains(s.mechanisms, m) {
			return m
		}
	}
	return "PLAIN"
}
