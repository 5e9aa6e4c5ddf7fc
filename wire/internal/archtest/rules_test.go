package archtest

// rooms are the top-level folders of Go code and the rooms that each may import besides itself. Arrows point down:
// wire <- client <- producer, groupmember, admin <- consumer <- txn. The broker sees wire alone, so that a mistake in the
// client cannot hide in code that both share.
var rooms = map[string][]string{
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

// serdes is a room of its own below client. Its encoders and decoders have types of producer, and the SDK never imports it.
const serdes = "client/serde"

// free are folders that may import any room.
var free = []string{"fakebroker/cmd", "fakebroker/harness", "fakebroker/registry", "fakebroker/console", "examples",
	"fakebroker/internal/schemajson"}

// floors are the packages below fakebroker/internal by height: each may import those of lower floors only, and what lies
// below its own folder.
var floors = [][]string{
	{"vfs", "timeline", "logrecord", "purgatory", "quota", "authorizer", "scram", "config", "mutants", "replay", "loggers", "prometheus", "when",
		"errno", "profile", "hostguard"},
	{"storage", "image", "raft", "coordinator", "network", "channel"},
	{"controller", "group", "transaction", "share", "security", "replica", "telemetry"},
	{"sharepartition"},  // it speaks of a record's state in the words of share
	{"server", "hooks"}, // hooks hands observers to replica
	{"node"},
	{"sim"},
}

// never are arrows that the floors would allow and the design does not: coordinators write through what the runtime
// hands them, and raft replicates records that it cannot read.
var never = map[string][]string{
	"group":          {"storage"},
	"transaction":    {"storage"},
	"share":          {"storage"},
	"sharepartition": {"storage"},
}

// vocabulary are public packages of the broker that its inside may import too: fault rules are written by tests and
// carried out by server. They import no other package of the broker.
var vocabulary = []string{"fakebroker/fault", "fakebroker/history"}

// topLevel is everything that the root folder may hold.
var topLevel = []string{"README.md", "LICENSE", "go.mod", "go.sum", ".gitignore", ".gitattributes", ".ci", ".github",
	"wire", "client", "producer", "groupmember", "consumer", "txn", "admin", "fakebroker", "examples"}

// modules are the direct requirements that the root go.mod may have, and the folders that may import each; no folder
// means any. testFiles is any folder, in test files and in internal packages that only tests import.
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
	"github.com/stretchr/testify":                {testFiles},
	"github.com/alecthomas/kong":                 {"fakebroker/cmd"},
	"github.com/schollz/progressbar/v3":          {"fakebroker/cmd", "examples"},
	// Readers of schemas, for the registry and the serde of each format: who imports client carries none of them.
	"github.com/twmb/avro":                     {"fakebroker/registry", "client/serde/avroserde", testFiles},
	"github.com/bufbuild/protocompile":         {"fakebroker/registry", "client/serde/protoserde", testFiles},
	"google.golang.org/protobuf":               {"fakebroker/registry", "fakebroker/internal/schemajson", "client/serde/protoserde", testFiles},
	"github.com/santhosh-tekuri/jsonschema/v6": {"fakebroker/registry", "client/serde/jsonserde", testFiles},
}

const testFiles = "*_test.go"

// clientNever are packages that client and all it imports must not contain: a program that talks to Kafka does not carry
// a broker, an HTTP server, Kerberos or readers of schemas.
var clientNever = append([]string{"net/http", modulePath + "/fakebroker", "github.com/jcmturner/gokrb5"}, schemas...)

// clientApart are folders below client that are allowed to: they are imported by those who want them.
var clientApart = []string{"client/sasl/gssapi", "client/sasl/oidc", serdes}

// brokerNever are packages that fakebroker and all it imports must not contain. fakebroker/gssapi and fakebroker/oidc add them.
var brokerNever = append([]string{"net/http", modulePath + "/client", "github.com/jcmturner/gokrb5"}, schemas...)

// schemas are the modules that only the schema registry and the serdes need.
var schemas = []string{"github.com/twmb/avro", "github.com/bufbuild/protocompile", "google.golang.org/protobuf", "github.com/santhosh-tekuri/jsonschema"}

// highest are versions that go.mod may not exceed. Whoever imports a package of this module gets at least these, also without using
// them: protocompile needs this protobuf, and no newer one.
var highest = map[string]string{"google.golang.org/protobuf": "v1.34.2"}
