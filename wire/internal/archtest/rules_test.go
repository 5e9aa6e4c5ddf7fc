package archtest

// topImports lists what each top-level package may import besides its own subpackages. The broker imports only wire, so
// a bug of the client cannot hide in shared code.
var topImports = map[string][]string{
	"wire":        {},
	"client":      {"wire"},
	serdes:        {"wire", "client", "producer"},
	"producer":    {"wire", "client"},
	"groupmember": {"wire", "client"},
	"admin":       {"wire", "client"},
	"consumer":    {"wire", "client", "producer", "groupmember", "admin"},
	"txn":         {"wire", "client", "producer", "groupmember", "admin", "consumer"},
	"fakebroker":  {"wire"},
	"examples":    {"wire", "client", "producer", "groupmember", "admin", "consumer", "txn", "fakebroker"},
}

// serdes counts as a top-level package. It uses types of producer, and the SDK never imports it.
const serdes = "client/serde"

// unrestricted are the directories that may import both the SDK and the broker.
var unrestricted = []string{"fakebroker/cmd", "fakebroker/harness", "fakebroker/registry", "fakebroker/console", "examples",
	"fakebroker/internal/tools/schemajson", "fakebroker/internal/tools/loss", "fakebroker/internal/tools/switchboard", "fakebroker/internal/tools/whole",
	"fakebroker/internal/tools/records", "fakebroker/internal/tools/facts", "fakebroker/internal/tools/datatypes", "fakebroker/streamtest",
	"fakebroker/internal/registry", "fakebroker/internal/days", "fakebroker/internal/sim/baddays", "fakebroker/internal/sim/pauses"}

// brokerLayers are the packages below fakebroker/internal, lowest first. Each may import lower layers and its own
// subpackages.
var brokerLayers = [][]string{
	{"heap", "lazy", "wait"},
	{"vfs", "timeline", "logrecord", "purgatory", "quota", "authorizer", "scram", "config", "mutants", "replay", "loggers", "prometheus",
		"errno", "profile", "leak", "tools", "report"},
	{"storage", "image", "raft", "coordinator", "network", "channel"},
	{"controller", "group", "transaction", "share", "security", "replica", "telemetry"},
	{"sharepartition"},  // it uses the record states of share
	{"server", "hooks"}, // hooks has the observers of replica
	{"node"},
	{"archive"},
	{"sim"},
}

// forbiddenImports are exceptions to the layers. Coordinators write only through their runtime.
var forbiddenImports = map[string][]string{
	"group":          {"storage"},
	"transaction":    {"storage"},
	"share":          {"storage"},
	"sharepartition": {"storage"},
}

// brokerShared are the public packages that the broker's internal ones may import: tests write fault rules, and server
// applies them. They import no other package of the broker.
var brokerShared = []string{"fakebroker/fault", "fakebroker/history"}

// topLevel is everything that the root directory may hold.
var topLevel = []string{"README.md", "LICENSE", "go.mod", "go.sum", ".gitignore", ".gitattributes", ".ci", ".github",
	"wire", "client", "producer", "groupmember", "consumer", "txn", "admin", "fakebroker", "examples"}

// modules are the direct requirements that the root go.mod may have, and the directories that may import each. nil
// means any. testFiles means test files, and internal packages that only tests import.
var modules = map[string][]string{
	"github.com/klauspost/compress": nil,
	"github.com/pierrec/lz4/v4":     nil,
	"github.com/golang/snappy":      nil,
	"github.com/xdg-go/scram":       nil,
	"github.com/zeebo/xxh3":         nil,
	// Stores of keys and certificates as Java has them. Small, without requirements but golang.org/x/crypto.
	"github.com/youmark/pkcs8":                   {"wire/keystore"},
	"github.com/pavlo-v-chernykh/keystore-go/v4": {"wire/keystore"},
	"software.sslmate.com/src/go-pkcs12":         {"wire/keystore"},
	"github.com/jcmturner/gokrb5/v8":             {"client/sasl/gssapi", "fakebroker/internal/security"},
	"golang.org/x/sys":                           {"fakebroker/internal/vfs", testFiles}, // calls of Windows
	"golang.org/x/text":                          {"wire/text"},                          // xdg-go/scram needs it anyway
	"github.com/stretchr/testify":                {testFiles},
	"github.com/alecthomas/kong":                 {"fakebroker/cmd"},
	"golang.org/x/term":                          {"fakebroker/cmd"}, // reads a password without echo
	"github.com/schollz/progressbar/v3":          {"fakebroker/cmd", "examples"},
	// Schema libraries, for the registry and the serde of each format. An importer of client links none of them.
	"github.com/twmb/avro":                     {"fakebroker/registry", "fakebroker/internal/registry", "client/serde/avroserde", testFiles},
	"github.com/bufbuild/protocompile":         {"fakebroker/registry", "fakebroker/internal/registry", "client/serde/protoserde", testFiles},
	"google.golang.org/protobuf":               {"fakebroker/registry", "fakebroker/internal/registry", "client/serde/protoserde", testFiles},
	"github.com/santhosh-tekuri/jsonschema/v6": {"fakebroker/registry", "fakebroker/internal/registry", "client/serde/jsonserde", testFiles},
}

const testFiles = "*_test.go"

// forbiddenInClient are packages that client and all it imports must not contain: a program that talks to Kafka does not carry
// a broker, an HTTP server, Kerberos or readers of schemas.
var forbiddenInClient = append([]string{"net/http", modulePath + "/fakebroker", "github.com/jcmturner/gokrb5"}, schemas...)

// clientOptional are the exceptions below client. A program links them only if it imports them.
var clientOptional = []string{"client/sasl/gssapi", "client/sasl/oidc", serdes}

// forbiddenInBroker are packages that fakebroker and all it imports must not contain. fakebroker/gssapi and fakebroker/oidc add them.
var forbiddenInBroker = append([]string{"net/http", modulePath + "/client", "github.com/jcmturner/gokrb5"}, schemas...)

// schemas are the modules that only the schema registry and the serdes need.
var schemas = []string{"github.com/twmb/avro", "github.com/bufbuild/protocompile", "google.golang.org/protobuf", "github.com/santhosh-tekuri/jsonschema"}

// maxVersions are versions that go.mod may not exceed, because every importer of this module gets at least these.
// Before you raise protobuf, compare the descriptors that protoserde registers: other bytes add a schema version.
var maxVersions = map[string]string{"google.golang.org/protobuf": "v1.36.12"}

// The limits for hand-written product code.
const (
	maxFileLines        = 500
	maxColumns          = 160 // the advice is 120
	maxTerms            = 3   // of a condition without a name
	maxInterfaceMethods = 12  // outside the public API
)

// longConditions are the numbers of conditions over maxTerms that each top-level package still has. Add none, and raise
// none.
var longConditions = map[string]int{"consumer": 4, "fakebroker": 17, "producer": 7, "txn": 6, "wire": 3}

// largeInterfaces are the exceptions to maxInterfaceMethods. Add none, and raise none.
var largeInterfaces = map[string]int{
	"client/internal/hooks.Core":              15,
	"consumer.source":                         18,
	"fakebroker/internal/group.groupProtocol": 15,
}

// exportedMutexes are the types outside the public API that still export a mutex. Add none.
var exportedMutexes = map[string]int{}
