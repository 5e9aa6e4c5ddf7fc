package config

import (
	"embed"
	"fmt"
	"slices"
	"strings"
	"sync"
)

//go:embed data/*.tsv
var tables embed.FS

// Key is the definition of one config. It is shared and must not be changed.
type Key struct {
	Name          string
	Type          Type
	Default       *string // nil: null, the config is unset
	Required      bool    // it has no default, and must be set
	ValidValues   string  // as Apache Kafka prints them; empty if every value of the type is valid
	Importance    string  // HIGH, MEDIUM, LOW
	Internal      bool    // not described to clients
	UpdateMode    UpdateMode
	BrokerSynonym string // topic and group configs: the broker config that is the default

	valid         validator
	parsedDefault Value // because handlers read configs for each request
}

// Definition is the set of configs that one kind of resource has.
type Definition struct {
	Kind string // "topic", "broker", "group", "client-metrics": as messages call them
	keys []*Key
	by   map[string]*Key
}

// Keys returns all definitions, sorted by name. The slice must not be changed.
func (d *Definition) Keys() []*Key { return d.keys }

// Lookup finds a definition by name.
func (d *Definition) Lookup(name string) (*Key, bool) {
	k, ok := d.by[name]
	return k, ok
}

// The tables are read once, when first needed: an embedded broker that starts within milliseconds should not pay for
// definitions at init. OnceValue keeps no goroutine and no timer.
var (
	// TopicKeys are the configs of a topic.
	TopicKeys = lazyDefinition("topic")
	// BrokerKeys are the configs of a broker or controller: server properties and dynamic configs.
	BrokerKeys = lazyDefinition("broker")
	// GroupKeys are the configs of a group.
	GroupKeys = lazyDefinition("group")
	// ClientMetricsKeys are the configs of a client metrics subscription.
	ClientMetricsKeys = lazyDefinition("client-metrics")
)

// KeysOf returns the definitions for a kind of resource; nil for loggers and unknown kinds, which have none.
func KeysOf(t ResourceType) *Definition {
	switch t {
	case TopicResource:
		return TopicKeys()
	case BrokerResource:
		return BrokerKeys()
	case GroupResource:
		return GroupKeys()
	case ClientMetricsResource:
		return ClientMetricsKeys()
	}
	return nil
}

// lazyDefinition returns the reader of an embedded table. That panics on a bad line, which any test would find.
func lazyDefinition(kind string) func() *Definition {
	return sync.OnceValue(func() *Definition {
		rows := readTable("data/" + kind + ".tsv")
		d := &Definition{Kind: kind, by: make(map[string]*Key, len(rows))}
		for _, row := range rows {
			k, err := newKey(row)
			if err != nil {
				panic(fmt.Sprintf("config: data/%s.tsv: %s: %v", kind, row.cell("name"), err))
			}
			k.parsedDefault, _ = k.Parse(k.Default) // the tables are tested to parse
			d.keys = append(d.keys, k)              // the tables are sorted by name
			d.by[k.Name] = k
		}
		return d
	})
}

func newKey(row row) (*Key, error) {
	t, ok := parseType(row.cell("type"))
	if !ok {
		return nil, fmt.Errorf("unknown type %q", row.cell("type"))
	}
	k := &Key{
		Name: row.cell("name"), Type: t, ValidValues: row.cell("validValues"), Importance: row.cell("importance"),
		Internal: row.cell("internal") == "true", BrokerSynonym: row.cell("brokerSynonym"),
	}
	switch def := row.cell("default"); def {
	case "(required)":
		k.Required = true
	case "(null)":
	default:
		k.Default = &def
	}
	switch row.cell("updateMode") {
	case "per-broker":
		k.UpdateMode = PerBroker
	case "cluster-wide":
		k.UpdateMode = ClusterWide
	}
	var err error
	k.valid, err = parseValidator(k.ValidValues)
	return k, err
}

// A row is a line of a tab separated file.
type row struct{ columns, cells []string }

// cell returns the text in a column, or "" if the table has no such column.
func (r row) cell(column string) string {
	if i := slices.Index(r.columns, column); i >= 0 {
		return r.cells[i]
	}
	return ""
}

// readTable returns the rows of an embedded, tab separated file. It panics if that is missing or malformed.
func readTable(name string) []row {
	b, err := tables.ReadFile(name)
	if err != nil {
		panic(err)
	}
	lines := strings.Split(strings.TrimRight(string(b), "\n"), "\n")
	columns := strings.Split(lines[0], "\t")
	rows := make([]row, 0, len(lines)-1)
	for _, line := range lines[1:] {
		cells := strings.Split(line, "\t")
		if len(cells) != len(columns) {
			panic(fmt.Sprintf("config: %s: line %q has %d cells, want %d", name, line, len(cells), len(columns)))
		}
		rows = append(rows, row{columns, cells})
	}
	return rows
}

// Sensitive reports whether the value must never be shown: passwords.
func (k *Key) Sensitive() bool { return k.Type == Password }

// MaybeSensitive is Apache Kafka's rule for what DescribeConfigs withholds: passwords, and names it does not know (they
// may belong to a plugin and hold a secret).
func MaybeSensitive(k *Key) bool { return k == nil || k.Sensitive() }
