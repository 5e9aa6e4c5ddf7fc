package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/wire/text"
)

// Layers holds the configs of one broker: its server properties, and over them the dynamic configs of the metadata
// image. It is immutable, and safe for concurrent use.
type Layers struct {
	static      map[string]string // server properties
	perBroker   map[string]string // dynamic, resource BROKER "<id>"
	clusterWide map[string]string // dynamic, resource BROKER ""

	logDefaults func() *Log // the configs of a topic without overrides; computed once
}

// NewLayers checks server properties (Java names) and returns the layers without dynamic configs. The error joins
// everything that is wrong: unknown names with a suggestion, values that do not parse or are out of range.
func NewLayers(properties map[string]string) (*Layers, error) {
	var errs []error
	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		k, ok := lookUpProperty(name)
		if !ok {
			unknown = append(unknown, name)
			continue
		}
		value := properties[name]
		if _, err := k.Parse(&value); err != nil {
			errs = append(errs, withoutSecrets(err))
		}
	}
	if err := errors.Join(append(errs, unknownProperties(unknown, properties))...); err != nil {
		return nil, fmt.Errorf("config: server properties: %w", err)
	}
	return newLayers(withNodeID(properties), nil, nil), nil
}

// withoutSecrets shortens the value in an error. A stray backslash joins the next line to a value, password and all.
func withoutSecrets(err error) error {
	if e, ok := errors.AsType[*InvalidValueError](err); ok {
		if before, _, joined := strings.Cut(e.Value, "="); joined {
			e.Value = before + "=[hidden]"
		}
		e.Value = text.Escape(e.Value)
	}
	return err
}

// withNodeID sets node.id and its old name broker.id to the same value when only one of them is given.
func withNodeID(properties map[string]string) map[string]string {
	all := make(map[string]string, len(properties)+1)
	maps.Copy(all, properties)
	node, hasNode := all["node.id"]
	broker, hasBroker := all["broker.id"]
	switch {
	case hasNode && !hasBroker:
		all["broker.id"] = node
	case hasBroker && !hasNode:
		all["node.id"] = broker
	}
	return all
}

func newLayers(static, perBroker, clusterWide map[string]string) *Layers {
	l := &Layers{static: static, perBroker: perBroker, clusterWide: clusterWide}
	l.logDefaults = sync.OnceValue(func() *Log { return l.resolveLog(nil) })
	return l
}

// With returns the layers with other dynamic configs, those of this broker and those of all brokers. The maps are kept
// and must not change.
func (l *Layers) With(perBroker, clusterWide map[string]string) *Layers {
	return newLayers(l.static, perBroker, clusterWide)
}

// Dynamic returns the layers with some of the dynamic configs only.
func (l *Layers) Dynamic(keep func(name string) bool) *Layers {
	without := func(all map[string]string) map[string]string {
		all = maps.Clone(all)
		maps.DeleteFunc(all, func(name, _ string) bool { return !keep(name) })
		return all
	}
	return newLayers(l.static, without(l.perBroker), without(l.clusterWide))
}

// Static returns the server properties. The map must not be changed.
func (l *Layers) Static() map[string]string { return l.static }

// mechanisms are the SASL mechanisms in the form that prefixes a config.
var mechanisms = []string{"gssapi", "oauthbearer", "plain", "scram-sha-256", "scram-sha-512"}

var listenerPrefix = lazy.Regexp(`^listener\.name\.[^.]*\.(.*)$`)

// BaseName drops the prefixes for a listener and a SASL mechanism. For listener.name.sasl_ssl.plain.sasl.jaas.config it
// returns sasl.jaas.config.
func BaseName(name string) string {
	m := listenerPrefix().FindStringSubmatch(name)
	if m == nil {
		return name
	}
	return withoutMechanism(m[1])
}

// withoutMechanism drops the mechanism in front of a config: plain.sasl.jaas.config is a sasl.jaas.config.
func withoutMechanism(name string) string {
	if _, base, ok := strings.Cut(name, "."); ok && BrokerKeys().by[name] == nil && BrokerKeys().by[base] != nil {
		return base
	}
	return name
}

// layer pairs the texts of one layer with the source that DescribeConfigs names.
type layer struct {
	source Source
	texts  map[string]string // nil for DefaultSource
}

func (l layer) get(name string) (string, bool) {
	if l.source != DefaultSource {
		text, ok := l.texts[name]
		return text, ok
	}
	if k, ok := BrokerKeys().Lookup(name); ok && k.Default != nil {
		return *k.Default, true
	}
	return "", false
}

func (l *Layers) order() [4]layer {
	return [4]layer{
		{DynamicBrokerSource, l.perBroker},
		{DynamicDefaultSource, l.clusterWide},
		{StaticBrokerSource, l.static},
		{DefaultSource, nil},
	}
}

// Text returns the value in effect of a broker config, not yet parsed, and where it is from; nil when it is unset.
func (l *Layers) Text(name string) (*string, Source) {
	for _, layer := range l.order() {
		if v, ok := layer.get(name); ok {
			return &v, layer.source
		}
	}
	return nil, DefaultSource
}

// Value returns the parsed value in effect of a broker config. It panics for an unknown name, which is a bug of the
// caller. It skips a dynamic value that does not parse, which another version may have written.
func (l *Layers) Value(name string) Value {
	k, ok := BrokerKeys().Lookup(name)
	if !ok {
		panic("config: " + name + " is no broker config")
	}
	for _, layer := range l.order() {
		text, ok := layer.texts[name]
		if !ok {
			continue
		}
		if v, err := k.Parse(&text); err == nil {
			return v
		}
	}
	return k.parsedDefault
}

// Int returns an INT, SHORT or LONG broker config; 0 when it is unset.
func (l *Layers) Int(name string) int64 { return l.Value(name).Int }

// Bool returns a BOOLEAN broker config.
func (l *Layers) Bool(name string) bool { return l.Value(name).Bool }

// String returns a STRING or CLASS broker config; "" when it is unset.
func (l *Layers) String(name string) string { return l.Value(name).Text }

// List returns a LIST broker config.
func (l *Layers) List(name string) []string { return l.Value(name).List }
