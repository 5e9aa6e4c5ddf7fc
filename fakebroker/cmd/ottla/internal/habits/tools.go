package habits

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// otherTools are Apache Kafka's tools whose flags are not translated, with the commands that do their jobs.
var otherTools = map[string]string{
	"kafka-broker-api-versions": "'ottla brokers list' or 'ottla doctor'",
	"kafka-cluster":             "'ottla brokers describe' or 'ottla brokers unregister'",
	"kafka-delete-records":      "'ottla topics delete-records TOPIC:PARTITION --before-offset OFFSET'",
	"kafka-dump-log":            "'ottla dump-log FILE'",
	"kafka-features":            "'ottla features list' or 'ottla features set FEATURE=LEVEL'",
	"kafka-groups":              "'ottla groups list'",
	"kafka-leader-election":     "'ottla topics elect-leaders'",
	"kafka-log-dirs":            "'ottla log-dirs describe'",
	"kafka-metadata-quorum":     "'ottla quorum describe' or 'ottla quorum replication'",
	"kafka-reassign-partitions": "'ottla topics reassign --from-file FILE', or TOPIC --to BROKER,BROKER",
	"kafka-server-start":        "'ottla serve server.properties'",
	"kafka-storage":             "'ottla serve --data DIR', which formats the directory itself",
	"kafka-transactions":        "'ottla txns list', 'ottla txns hanging' or 'ottla txns abort'",
	"kcat":                      "'ottla consume TOPIC' or 'ottla produce TOPIC'",

	"kafka-streams-application-reset": "'ottla streams reset APPLICATION' for txn/stream, " +
		"or 'ottla kafka-streams-groups' for a streams group of Java",
}

// toolHint translates a call of one of Apache Kafka's tools. The result is shown and not run, because its output has
// another format, which a script would misread.
func toolHint(tool string, args []string) string {
	if command := otherTools[tool]; command != "" {
		return fmt.Sprintf("%s is not built in: use %s", tool, command)
	}
	call := parseCall(args)
	switch m := consoleTool().FindStringSubmatch(tool); {
	case tool == "kafka-topics":
		call.topics()
	case tool == "kafka-consumer-groups":
		call.groups()
	case m != nil && m[2] == "producer":
		call.produce(m[1] != "")
	case m != nil:
		call.consume(m[1] != "")
	default:
		return ""
	}
	var lost []string
	for _, f := range call.flags {
		if name, ok := commonFlags[f.name]; ok {
			call.say(name, hideSecret(f.value))
		} else {
			key, _, _ := strings.Cut(f.value, "=")
			if !strings.HasSuffix(f.name, "property") {
				key = ""
			}
			lost = append(lost, strings.TrimSpace(f.name+" "+key))
		}
	}
	words := call.words
	for i, word := range words {
		words[i] = cli.ShellWord(word)
	}
	hint := fmt.Sprintf("%s is not built in; this does the same, with its own output format:\n\n    ottla %s\n",
		tool, strings.Join(words, " "))
	if lost != nil {
		hint += fmt.Sprintf("\nottla: not translated: %s; see 'ottla %s --help'\n", strings.Join(lost, ", "), words[0])
	}
	return strings.TrimSuffix(hint, "\n")
}

// consoleTool also matches Confluent's tools for records with a schema.
var consoleTool = lazy.Regexp(`^kafka-(avro-|protobuf-|json-schema-)?console-(producer|consumer)$`)

// commonFlags are the connection flags of all tools, with their names here.
var commonFlags = map[string]string{
	"--bootstrap-server": "-b", "--broker-list": "-b",
	"--command-config": "--command-config", "--consumer.config": "--command-config",
	"--producer.config":  "--command-config",
	"--command-property": "-X", "--consumer-property": "-X", "--producer-property": "-X",
}

var secretProperty = lazy.Regexp(`(?is)^([^=]*(sasl|ssl|auth|password|secret|request\.header)[^=]*=).*`)

func hideSecret(value string) string { return secretProperty().ReplaceAllString(value, "${1}...") }

// call is a tool's command line during its translation.
type call struct {
	flags []flag   // not translated yet
	words []string // the translation so far
}

type flag struct{ name, value string }

func parseCall(args []string) *call {
	c := &call{}
	for _, arg := range args {
		if strings.HasPrefix(arg, "--") {
			name, value, _ := strings.Cut(arg, "=")
			c.flags = append(c.flags, flag{name, value})
		} else if len(c.flags) > 0 {
			c.flags[len(c.flags)-1].value = arg
		}
	}
	return c
}

// take removes a flag, and returns its values. The result is nil if the flag is absent.
func (c *call) take(name string) (values []string) {
	c.flags = slices.DeleteFunc(c.flags, func(f flag) bool {
		if f.name == name {
			values = append(values, f.value)
		}
		return f.name == name
	})
	return values
}

func (c *call) has(name string) bool { return c.take(name) != nil }

// say adds words to the translation.
func (c *call) say(words ...string) { c.words = append(c.words, words...) }

// command says a command, and the values of the flag --NOUN as its arguments. Without that flag it says a placeholder.
func (c *call) command(name, noun string) {
	values := c.take("--" + noun)
	if values == nil {
		values = []string{strings.ToUpper(noun)}
	}
	c.say(strings.Fields(name)...)
	c.say(values...)
}

// carry translates flags. Each is "--name", or "--theirs:--ours" if its name differs here.
func (c *call) carry(flags ...string) {
	for _, f := range flags {
		theirs, ours, _ := strings.Cut(f, ":")
		for _, value := range c.take(theirs) {
			c.say(cmp.Or(ours, theirs))
			if value != "" {
				c.say(value)
			}
		}
	}
}

// property removes a property of a console tool's reader or formatter, and returns its value.
func (c *call) property(key string) (value string) {
	c.flags = slices.DeleteFunc(c.flags, func(f flag) bool {
		v, ok := strings.CutPrefix(f.value, key+"=")
		ok = ok && slices.Contains([]string{"--property", "--reader-property", "--formatter-property"}, f.name)
		if ok {
			value = v
		}
		return ok
	})
	return value
}

func (c *call) topics() {
	switch {
	case c.has("--create"):
		c.command("topics create", "topic")
		c.carry("--partitions", "--replication-factor", "--config", "--if-not-exists")
	case c.has("--alter"):
		c.command("topics alter", "topic")
		c.carry("--partitions", "--config", "--delete-config")
	case c.has("--delete"):
		c.command("topics delete", "topic")
		c.say("--yes")
	case c.has("--describe"):
		c.say("topics", "describe")
		c.say(c.take("--topic")...)
		c.carry("--under-replicated-partitions:--under-replicated", "--unavailable-partitions:--unavailable")
	default:
		c.take("--list")
		c.say("topics", "list")
		c.carry("--exclude-internal")
	}
}

func (c *call) groups() {
	switch {
	case c.has("--reset-offsets"):
		c.take("--all-topics")
		c.take("--dry-run")
		c.command("groups reset-offsets", "group")
		c.carry("--topic", "--to-earliest", "--to-latest", "--to-current", "--to-datetime", "--by-duration",
			"--shift-by", "--to-offset", "--from-file", "--execute")
	case c.has("--delete-offsets"):
		c.command("groups delete-offsets", "group")
		c.carry("--topic")
		c.say("--yes")
	case c.has("--delete"):
		c.command("groups delete", "group")
		c.say("--yes")
	case c.has("--describe"):
		view := "lag"
		if c.has("--members") {
			view = "members"
		} else if c.has("--state") {
			view = "describe"
		}
		c.take("--offsets")
		c.take("--all-groups")
		c.say("groups", view)
		c.say(c.take("--group")...)
	default:
		c.take("--list")
		c.say("groups", "list")
		// Without a value these add a column, which is always there.
		for _, name := range []string{"--state", "--type"} {
			if value := strings.Join(c.take(name), ","); value != "" {
				c.say(name, value)
			}
		}
	}
}

func (c *call) produce(withSchema bool) {
	c.command("produce", "topic")
	separator, hasKey := cmp.Or(c.property("key.separator"), `\t`), c.property("parse.key") == "true"
	if hasKey {
		c.say("-k", separator)
	}
	if withSchema {
		c.schema("value")
		if hasKey && c.property("key.serializer") == "" {
			c.schema("key")
		}
		c.registry()
	}
	for _, codec := range c.take("--compression-codec") {
		c.say("-z", cmp.Or(codec, "gzip"))
	}
	c.carry("--request-required-acks:--acks")
}

func (c *call) schema(side string) {
	if id := c.property(side + ".schema.id"); id != "" {
		c.say("--"+side+"-schema-id", id)
	} else {
		c.say("--"+side+"-schema", "latest")
	}
}

func (c *call) registry() {
	if url := c.property("schema.registry.url"); strings.Contains(url, "@") {
		c.say("-r", "URL") // it has a password
	} else if url != "" {
		c.say("-r", url)
	}
}

func (c *call) consume(withSchema bool) {
	c.command("consume", "topic")
	c.carry("--from-beginning", "--group:-g", "--max-messages:-n", "--partition:-p", "--offset:-o")
	c.say("--isolation", cmp.Or(strings.Join(c.take("--isolation-level"), ""), "read_uncommitted")) // that tool's default

	var fields []string
	for _, f := range [][2]string{
		{"timestamp", "%T"}, {"partition", "%p"}, {"offset", "%o"}, {"headers", "%h"}, {"key", "%k"},
	} {
		if c.property("print."+f[0]) == "true" {
			fields = append(fields, f[1])
		}
	}
	if c.property("print.value") != "false" {
		fields = append(fields, "%s")
	}
	separator := strings.ReplaceAll(cmp.Or(c.property("key.separator"), `\t`), "%", "%%")
	if format := strings.Join(fields, separator); format != "%s" {
		c.say("-f", format+`\n`)
	}
	if withSchema {
		c.say("--decode")
		c.registry()
	}
}
