package gssapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/ottla-kafka/ottla/client/sasl"
)

// Config says who logs in. One of KeyTab, Password and Cache is needed.
type Config struct {
	// Service is the first part of the brokers' principals, as in kafka/broker.example.com (sasl.kerberos.service.name, kafka).
	Service string
	// Principal is who logs in: NAME, or NAME@REALM for another realm than the default one. A ticket cache has its own.
	Principal string
	// KeyTab is a file with the keys of Principal.
	KeyTab string
	// Password is the password of Principal.
	Password sasl.Secret
	// Cache is a file with tickets, as kinit writes it. It is read again when its tickets are about to expire.
	Cache string
	// Krb5Conf is the configuration of the realm; empty for the files in KRB5_CONFIG, or /etc/krb5.conf. Its
	// directives include and includedir are followed.
	Krb5Conf string
	// Dialer opens connections to the KDCs; nil means net.Dialer.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
}

// New reads the files that Config names, and makes the mechanism for client.SASL. It sends nothing.
func New(c Config) (sasl.Mechanism, error) {
	c.Service = cmp.Or(c.Service, "kafka")
	files := []string{c.Krb5Conf}
	if c.Krb5Conf == "" {
		files = filepath.SplitList(cmp.Or(os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"))
	}
	p := newProfile()
	conf, err := p.load(files)
	if err != nil {
		return nil, fmt.Errorf("the configuration of Kerberos cannot be read: %w", err)
	}
	file := p.describe(files)
	m := &mechanism{Config: c, conf: conf, confFile: file, fetchLock: make(chan struct{}, 1), services: map[string]ticket{}}
	if m.Dialer == nil {
		m.Dialer = new(net.Dialer).DialContext
	}
	name, realm, _ := strings.Cut(c.Principal, "@")
	realm = cmp.Or(realm, conf.LibDefaults.DefaultRealm)
	m.creds = credentials.New(name, realm)
	switch {
	case c.Cache != "":
		if _, err := m.readCache(); err != nil {
			return nil, err
		}
		return m, nil
	case name == "":
		return nil, errors.New("a principal is needed, as in billing@EXAMPLE.COM")
	case realm == "":
		return nil, fmt.Errorf("the principal %s has no realm, and %s has no default_realm", name, file)
	case c.KeyTab != "":
		keys, err := loadKeyTab(c.KeyTab, name, realm)
		if err != nil {
			return nil, err
		}
		m.creds.WithKeytab(keys)
	case c.Password != "":
		m.creds.WithPassword(string(c.Password))
	default:
		return nil, errors.New("a keytab, a password or a ticket cache is needed")
	}
	return m, nil
}

// loadKeyTab reads a keytab and checks that it has the principal. The KDC's error for a missing key would be vague.
func loadKeyTab(file, name, realm string) (keys *keytab.Keytab, err error) {
	defer recovered(&err, file)
	b, err := readFile(file)
	if err != nil {
		return nil, fmt.Errorf("the keytab %s cannot be read: %w", file, err)
	}
	keys = keytab.New()
	if keys.Unmarshal(b) != nil { // the error of gokrb5 quotes the file, with its keys
		return nil, fmt.Errorf("the keytab %s is damaged", file)
	}
	var has []string
	for _, e := range keys.Entries {
		principal := strings.Join(e.Principal.Components, "/") + "@" + e.Principal.Realm
		if principal == name+"@"+realm {
			return keys, nil
		}
		if text := fmt.Sprintf("%s (key version %d)", principal, e.KVNO); len(has) < 10 && (len(has) == 0 || has[len(has)-1] != text) {
			has = append(has, text)
		}
	}
	return nil, fmt.Errorf("the keytab %s has no key for %s@%s; it has %s", file, name, realm, cmp.Or(strings.Join(has, ", "), "none"))
}

// maxFileSize is far above any keytab or ticket cache. It stops a data file or a device that was named by mistake.
const maxFileSize = 16 << 20

// readFile is os.ReadFile with a limit.
func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileSize+1))
	if len(b) > maxFileSize {
		return nil, fmt.Errorf("it is larger than the limit of %d MiB: is this the right file?", maxFileSize>>20)
	}
	return b, err
}

// recovered turns a panic into an error: gokrb5 does not check the lengths in damaged files.
func recovered(err *error, file string) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("the file %s is damaged", file)
	}
}

// mechanism is the GSSAPI login of one principal, with its cached tickets. The fields above mu never change.
type mechanism struct {
	Config
	conf      *config.Config
	confFile  string
	fetchLock chan struct{} // a lock held while tickets are fetched, so that concurrent logins fetch them once

	mu       sync.Mutex
	creds    *credentials.Credentials
	login    ticket            // the ticket-granting ticket
	services map[string]ticket // for brokers, by principal
}

func (*mechanism) Name() string { return "GSSAPI" }

// String names the principal, and prints no key.
func (m *mechanism) String() string { return "GSSAPI for " + m.user() }

// GoString is String, so that %#v prints no key.
func (m *mechanism) GoString() string { return m.String() }

func (m *mechanism) user() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.creds.UserName() + "@" + m.creds.Domain()
}

func (m *mechanism) Start(ctx context.Context, broker sasl.Peer) (sasl.Session, error) {
	host := broker.Host
	if net.ParseIP(host) != nil { // a service principal has a host name, not an address
		if names, err := net.DefaultResolver.LookupAddr(ctx, host); err == nil && len(names) > 0 {
			host = strings.TrimSuffix(names[0], ".")
		}
	}
	t, err := m.ticketFor(ctx, m.Service+"/"+strings.ToLower(host))
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return &session{user: m.creds.UserName() + "@" + m.creds.Domain(), realm: m.creds.Domain(), name: m.creds.CName(), ticket: t}, nil
}
