package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// selected returns the messages for which keep is true, sorted by key and name.
func selected(messages []*message, keep func(*message) bool) []*message {
	some := slices.DeleteFunc(slices.Clone(messages), func(m *message) bool { return !keep(m) })
	slices.SortFunc(some, func(a, b *message) int { return cmp.Or(a.key-b.key, strings.Compare(a.name, b.name)) })
	return some
}

// byKind returns the messages of a kind that have versions, sorted by key and name.
func byKind(messages []*message, kind, source string) []*message {
	return selected(messages, func(m *message) bool { return m.kind == kind && m.source == source && !m.valid.empty() })
}

// newSwitch prints the body of a function that returns a new message, and its closing brace.
func (p *printer) newSwitch(on string, messages []*message, label func(*message) string) {
	p.line("switch %s {", on)
	for _, m := range messages {
		p.line("case %s:\nreturn New%s()", label(m), m.name)
	}
	p.line("}\nreturn nil\n}")
}

// byName prints the functions New and Names for all messages of a package.
func (p *printer) byName(messages []*message) {
	some := selected(messages, func(m *message) bool { return !m.valid.empty() })
	slices.SortFunc(some, func(a, b *message) int { return strings.Compare(a.name, b.name) })
	p.line("\n// New returns the message of the given name, such as %q, with defaults; nil for an unknown name.", some[0].name)
	p.line("func New(name string) wire.Message {")
	p.newSwitch("name", some, func(m *message) string { return fmt.Sprintf("%q", m.name) })
	p.line("\n// Names are the names that New knows, in order.")
	p.line("func Names() []string {\nreturn []string{")
	for _, m := range some {
		p.line("%q,", m.name)
	}
	p.line("}\n}")
}

func emitMessageRegistry(messages []*message) *printer {
	p := newPrinter("message", "")
	for _, kind := range []string{"request", "response"} {
		name := capitalized(kind)
		p.line("\n// New%s returns the %s of an API with defaults; nil when this module does not have the API.",
			name, kind)
		p.line("func New%s(k wire.Key) %s {", name, name)
		p.newSwitch("k", byKind(messages, kind, ""), func(m *message) string { return "wire.Key" + apiName(m) })
	}
	p.byName(messages)
	return p
}

func emitRecordRegistry(messages []*message) *printer {
	p := newPrinter("logrecord", "")
	p.line("\n// NewMetadataRecord returns the metadata record of a type with defaults; nil for an unknown type.")
	p.line("func NewMetadataRecord(apiKey int16) Record {")
	number := func(m *message) string { return fmt.Sprint(m.key) }
	p.newSwitch("apiKey", byKind(messages, "metadata", "metadata"), number)
	for _, source := range []string{"group", "transaction", "share"} {
		for _, part := range []string{"key", "value"} {
			p.line("\nfunc new%s%s(apiKey int16) Record {", capitalized(source), capitalized(part))
			p.newSwitch("apiKey", byKind(messages, "coordinator-"+part, source), number)
		}
	}
	p.byName(messages)
	return p
}

// requestsByKey returns all requests sorted by key, including those of removed APIs.
func requestsByKey(messages []*message) []*message {
	return selected(messages, func(m *message) bool { return m.kind == "request" })
}

func emitAPIs(messages []*message) *printer {
	p := newPrinter("wire", "")
	requests := requestsByKey(messages)
	p.line("\n// The API keys of Apache Kafka 4.4. Those without versions were removed in Kafka 4; their numbers stay taken.")
	p.line("const (")
	for _, m := range requests {
		removed := ""
		if m.valid.empty() {
			removed = " // removed in Kafka 4"
		}
		p.line("Key%s Key = %d%s", apiName(m), m.key, removed)
	}
	p.line(")")
	p.line("\nvar apis = [...]api{")
	for _, m := range requests {
		if m.valid.empty() {
			p.line("Key%s: {name: %q, min: 0, max: -1, stable: -1, flexibleFrom: -1},", apiName(m), apiName(m))
			continue
		}
		words := fmt.Sprintf("name: %q, min: %d, max: %d, stable: %d, flexibleFrom: %d",
			apiName(m), m.valid.min, m.valid.max, stable(m), flexibleFrom(m))
		for _, l := range m.listeners {
			words += ", " + l + ": true"
		}
		p.line("Key%s: {%s},", apiName(m), words)
	}
	p.line("}")
	return p
}

func stable(m *message) int16 {
	if m.unstable {
		return m.valid.max - 1
	}
	return m.valid.max
}

func flexibleFrom(m *message) int16 {
	if !m.flexibleVersions().empty() {
		return m.flexible.min
	}
	return -1
}

// readmeTable is a markdown table of the APIs that exist.
func readmeTable(messages []*message) string {
	var b strings.Builder
	b.WriteString("| key | API | versions | flexible from | listeners |\n|---:|---|---|---|---|\n")
	for _, m := range requestsByKey(messages) {
		if m.valid.empty() {
			continue
		}
		flexible := "-"
		if f := flexibleFrom(m); f >= 0 {
			flexible = fmt.Sprint(f)
		}
		versions := m.valid.String()
		if m.unstable {
			versions += fmt.Sprintf(" (%d unstable)", m.valid.max)
		}
		fmt.Fprintf(&b, "| %d | %s | %s | %s | %s |\n", m.key, apiName(m), versions, flexible, strings.Join(m.listeners, ", "))
	}
	return b.String()
}
