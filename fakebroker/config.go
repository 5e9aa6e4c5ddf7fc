package fakebroker

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/profile"
	"github.com/ottla-kafka/ottla/fakebroker/internal/security"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Settings holds the settings of a cluster. Options change it. The zero value of each field is its default.
type Settings struct {
	// Properties holds Apache Kafka's server properties by name. New returns an error for mistyped names and wrong
	// values. With "listeners" or "log.dirs" among them, New sets Listeners or Dir from them.
	Properties map[string]string
	// Brokers is the number of brokers. 0: one.
	Brokers int
	// BrokerProperties holds server properties of single brokers, by broker id. They override Properties.
	BrokerProperties map[int32]map[string]string
	// Racks are assigned to the brokers round-robin.
	Racks []string
	// PowerCuts enables Cluster.PowerOff.
	PowerCuts bool
	// Topics are created at the start. Existing topics stay unchanged.
	Topics []TopicSpec
	// Dir is the data directory. Empty: the data is in memory and is lost when the cluster closes.
	Dir string
	// MemoryLimit is how many bytes the brokers may hold in memory together. 0: see the option MemoryLimit.
	MemoryLimit int64
	// MoreDirs are log dirs besides the first, as with several disks. They are in memory, too, if Dir is empty.
	MoreDirs []string
	// Listeners are the addresses for clients. Empty: one listener in memory, for clients in this process.
	Listeners []Listener
	// TLS is for all listeners without a TLS of their own. Nil: no TLS.
	TLS *tls.Config
	// Users maps names to passwords for SASL: PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512. If there are any, clients must
	// authenticate.
	Users map[string]string
	// ACLs are the rules of the authorizer. Nil: there is no authorizer, and everything is allowed.
	ACLs acl.Rules
	// SuperUsers are principals that may do everything, such as User:admin.
	SuperUsers []string
	// AuditACLs makes the authorizer record denials without enforcing them.
	AuditACLs bool
	// Quotas limit clients. They are set at the start.
	Quotas []QuotaSpec
	// GroupConfigs are configs of groups. They are set at the start.
	GroupConfigs []GroupSetting
	// ClusterID is the id of a new cluster: any short text. Empty: a random id.
	ClusterID string
	// Logger is the logger of the broker. Nil: the broker logs nothing.
	Logger *slog.Logger
	// Features holds levels of features in a new cluster, by Kafka's names. Other features have the defaults of Apache Kafka
	// 4.4. A Dir keeps its levels.
	Features map[string]int16

	from   *Snapshot // nil unless the cluster starts from a copy
	lab    hooks.Lab
	member *member // nil unless Join has started it

	profileName string
	profile     *profile.Profile // of that name, once New has found it; nil for none

	controller *Listener // of the property listeners; nil if that has none
}

func init() { hooks.Of = func(settings any) *hooks.Lab { return &settings.(*Settings).lab } }

// TopicSpec is a topic to create.
type TopicSpec struct {
	Name       string
	Partitions int
	Replicas   int               // 0: default.replication.factor
	Configs    map[string]string // by Kafka's names, such as "retention.ms"
}

// Listener is an address where the broker accepts clients.
type Listener struct {
	// Name is Kafka's listener name. Empty: the name of the security protocol, such as SASL_SSL. The listener has the properties of
	// this name, such as listener.name.outside.sasl.enabled.mechanisms.
	Name string
	// Addr is the host:port to listen on. Port 0 takes a free port. Empty: the listener is in memory.
	Addr string
	// Advertised is the host:port that clients connect to. Empty: Addr. Port 0: that of Addr. If it has no host and
	// Addr is 0.0.0.0, the broker advertises to each client the host that the client connected to.
	Advertised string
	// TLS is for this listener. Nil: Settings.TLS.
	TLS *tls.Config
	// Plain turns off Settings.TLS and SASL authentication for this listener.
	Plain bool

	byProperties bool // protocol says how it is secured, not Plain
	protocol     image.SecurityProtocol
	keys         *security.Keys // of TLS, if it is made of properties
}

// Option is an option of Start and New. You can write your own:
//
//	fakebroker.New(func(s *fakebroker.Settings) { s.Properties["num.partitions"] = "3" })
type Option func(*Settings)

// Config sets a server property by its Kafka name, such as Config("message.max.bytes", "2000000").
func Config(key, value string) Option {
	return func(s *Settings) { s.Properties[key] = value }
}

// NodeID sets node.id of a single broker. The default is 1.
func NodeID(id int32) Option { return Config("node.id", strconv.Itoa(int(id))) }

// Topic creates a topic at the start. If a Dir has the topic already, it stays unchanged.
func Topic(name string, partitions int) Option {
	return TopicWith(TopicSpec{Name: name, Partitions: partitions})
}

// TopicWith creates a topic with configurations at the start.
func TopicWith(t TopicSpec) Option {
	return func(s *Settings) { s.Topics = append(s.Topics, t) }
}

// Dir stores the data in a directory, in Apache Kafka's format. The next cluster with the same Dir has the same data.
//
// Several brokers use the subdirectories broker-1, broker-2 and so on. If one is empty, as after a lost disk, that
// broker copies its replicas from the others.
func Dir(path string) Option {
	return func(s *Settings) { s.Dir = path }
}

// AddLogDir adds a log dir, as with several disks. Partitions are spread over all log dirs. When a disk fails, the partitions on
// the others continue; see Cluster.InjectDisk. Without a Dir the log dir is in memory and has this name.
//
// The first log dir has the metadata, and the broker stops when it fails.
func AddLogDir(path string) Option {
	return func(s *Settings) { s.MoreDirs = append(s.MoreDirs, path) }
}

// Listen adds a TCP listener, such as Listen("127.0.0.1:0"). Port 0 takes a free port; Addrs returns it. Other processes can
// then connect. Inside testing/synctest the cluster refuses to start with it: let clients dial with Cluster.DialContext there.
func Listen(addr string) Option {
	return AddListener(Listener{Addr: addr})
}

// AddListener adds a listener. Addrs returns the address of the first one.
func AddListener(l Listener) Option {
	return func(s *Settings) { s.Listeners = append(s.Listeners, l) }
}

// TLS makes all listeners use TLS, unless a listener is Plain or has a TLS of its own. The config needs a certificate: for a test,
// use TLS(NewAuthority().Server()).
func TLS(cfg *tls.Config) Option {
	return func(s *Settings) { s.TLS = cfg }
}

// User adds a user for SASL authentication, with the mechanisms PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512. All clients
// must then authenticate, except on listeners that are Plain. SCRAM users that clients create in the cluster work too.
func User(name, secret string) Option {
	return func(s *Settings) { s.Users[name] = secret }
}

// ClusterID sets the id of a new cluster: any text of up to 255 bytes. Apache Kafka's tools make 22 characters of
// base64. A Dir keeps its id, and New fails if you give another one.
func ClusterID(id string) Option {
	return func(s *Settings) { s.ClusterID = id }
}

// Feature sets the level of a feature in a new cluster. For example, Feature("transaction.version", 1) makes a cluster that
// handles transactions as before KIP-890, like many that were upgraded from Apache Kafka 3.
func Feature(name string, level int16) Option {
	return func(s *Settings) { s.Features[name] = level }
}

// Logger sets the logger of the broker. Without it the broker logs nothing.
func Logger(l *slog.Logger) Option {
	return func(s *Settings) { s.Logger = l }
}

// NewSettings returns the settings that the options make, without checking them. New checks them.
func NewSettings(opts ...Option) *Settings {
	s := &Settings{Properties: make(map[string]string), Users: make(map[string]string), Features: make(map[string]int16)}
	for _, o := range opts {
		if o != nil {
			o(s)
		}
	}
	return s
}

// reserved holds the properties that other settings determine.
var reserved = map[string]string{
	"log.dirs":                       "use Dir and AddLogDir",
	"log.dir":                        "use Dir",
	"metadata.log.dir":               "use Dir, or start the node with Join",
	"listeners":                      "use Listen or AddListener",
	"advertised.listeners":           "use AddListener",
	"listener.security.protocol.map": "use TLS and User",
	"process.roles":                  "start the node with Join",
	"controller.listener.names":      "the controller is in the same process",
	"controller.quorum.voters":       "use Brokers, or start the node with Join",
}

func (s *Settings) validate() error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(reserved)) {
		if _, ok := s.Properties[key]; ok {
			errs = append(errs, fmt.Errorf("property %s cannot be set here: %s", key, reserved[key]))
		}
	}
	if _, err := s.levels(); err != nil {
		errs = append(errs, err)
	}
	named := make(map[string]bool)
	for _, dir := range s.dirs() {
		if named[dir] {
			errs = append(errs, fmt.Errorf("log dir %s is given twice", dir))
		}
		named[dir] = true
		if strings.Contains(dir, ",") {
			errs = append(errs, fmt.Errorf("log dir %s: the name of a log dir cannot contain a comma", dir))
		}
	}
	for _, t := range s.Topics {
		if t.Partitions < 1 {
			errs = append(errs, fmt.Errorf("topic %q has %d partitions: it needs at least 1", t.Name, t.Partitions))
		}
		if named[t.Name] {
			errs = append(errs, fmt.Errorf("topic %q is given twice", t.Name))
		}
		named[t.Name] = true
	}
	// meta.properties holds the id without escapes.
	if id := s.ClusterID; len(id) > 255 || strings.TrimSpace(text.Escape(id)) != id || strings.Contains(id, `\`) {
		errs = append(errs, fmt.Errorf("cluster id %.40q: want at most 255 bytes, without backslashes, "+
			"control characters and outer blanks", id))
	}
	if s.from != nil {
		errs = append(errs, s.from.conflicts(s)...)
	}
	errs = append(append(append(errs, s.validateMemory()), s.validateBrokers()...), s.validateACLs()...)
	for _, q := range s.Quotas {
		if len(q.request().Entries[0].Ops) == 0 {
			errs = append(errs, fmt.Errorf("the quota of %s has no rate: set ProducerByteRate, for example", q))
		}
	}
	if _, ok := s.Users[""]; ok {
		errs = append(errs, errors.New("a user has an empty name"))
	}
	return errors.Join(append(errs, s.validateListeners()...)...)
}

// dirs returns the log dirs; the first has the metadata.
func (s *Settings) dirs() []string {
	all := []string{memoryDir}
	if s.Dir != "" {
		all[0] = s.path(s.Dir)
	}
	for _, dir := range s.MoreDirs {
		all = append(all, s.path(dir))
	}
	return all
}

// path returns the absolute name under which the broker knows a file or a directory.
func (s *Settings) path(name string) string {
	if s.Dir == "" { // memory has no working directory, and the same paths on all systems
		return path.Clean("/" + filepath.ToSlash(name))
	}
	if whole, err := filepath.Abs(name); err == nil {
		return whole
	}
	return filepath.Clean(name)
}

var listenerName = lazy.Regexp(`^[A-Za-z0-9_-]+$`)

func (s *Settings) validateListeners() (errs []error) {
	if !canServe(s.TLS) {
		errs = append(errs, errors.New("the TLS config has no certificate"))
	}
	named := make(map[string]bool)
	for _, l := range s.Listeners {
		upper := strings.ToUpper(l.Name) // Apache Kafka ignores case here
		switch {
		case l.Name == "":
		case !listenerName().MatchString(l.Name):
			errs = append(errs, fmt.Errorf("listener %q: want a name of letters, digits, _ and -", l.Name))
		case upper == "CONTROLLER":
			errs = append(errs, fmt.Errorf("listener %q: this name belongs to the controller", l.Name))
		case named[upper]:
			errs = append(errs, fmt.Errorf("listener %q is given twice", l.Name))
		}
		named[upper] = true
		if !canServe(l.TLS) {
			errs = append(errs, fmt.Errorf("listener %q: the TLS config has no certificate", l.Name))
		}
	}
	return errs
}

// canServe reports whether a config has a certificate. Nil means no TLS.
func canServe(c *tls.Config) bool {
	return c == nil || len(c.Certificates) > 0 || c.GetCertificate != nil || c.GetConfigForClient != nil
}
