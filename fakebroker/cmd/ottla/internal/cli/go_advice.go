package cli

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

const ownNode = "run each node with 'ottla serve --voters'"

// goAdvice pairs the advice that the SDK and the broker give to Go programs with that for a command line.
var goAdvice = []string{
	// the broker
	"use Dir and AddLogDir", "use only one of --data and log.dirs",
	"use Dir, or start the node with Join", "use --data, or " + ownNode,
	"here: use Dir", "here: use only one of --data and log.dir",
	"use Listen or AddListener", "leave out --port",
	"use AddListener", "set the property listeners, too, in place of --port",
	"use TLS and User", "set the property listeners, too, or use --tls and --sasl",
	"use Brokers, or start the node with Join", "use --brokers, or " + ownNode,
	"start the node with Join", ownNode,
	"start it with Join", ownNode,
	"there are listeners of Listen or AddListener, too", "so is --port",
	"set Advertised to", "set advertised.listeners to",
	"start them with one call of Restart", "start them together",

	// connections
	"use client.TLS (security.protocol=SSL or SASL_SSL)", "set security.protocol=SSL or SASL_SSL",
	", or the response is really that large: then raise Config.MaxResponseBytes", ", or the response is too large",
	"set producer.MaxRequestSize(1_000_000)", "set -X max.request.size=1000000",
	", or set tls.Config.ServerName", "",
	" or tls.Config.RootCAs", "",
	" or tls.Config.Certificates", "",
	" (Config.WriteTimeout)", "",

	// properties
	`, as in client.Seeds("127.0.0.1:9092")`, ", as in -b 127.0.0.1:9092",
	"use client.SASL(sasl.SCRAM512(sasl.User(name, password))), or set", "set",
	"sasl.jaas.config or client.SASL", "sasl.jaas.config",
	", or client.SASL with a mechanism of your own", "",
	", or sasl.UnsecuredToken", "",
	"use sasl.SCRAM256 or sasl.SCRAM512", "set sasl.mechanism to SCRAM-SHA-256 or SCRAM-SHA-512",
	"use txn.New with txn.Properties", "use --txn-id",

	// records
	"to read the new one, delete any offsets that you store outside Kafka, and restart or seek",
	"run the command again to read the new topic",
	"use ListOffsets to see", "'ottla topics describe' shows",
	"use DescribeGroups to see", "'ottla groups members' shows",
	"Record.To named", "the record has",
}

var (
	inGo = lazy.Regexp(` \(in Go: [^)]*\)`)
	// otherJSON matches the error of encoding/json for a registry's response. It names Go types.
	otherJSON = lazy.Regexp(`(the body is not the expected JSON): .*`)
	// goOnly matches the end of a line that tells a Go program how to replace a Java class or a setting.
	goOnly = lazy.Regexp(`(?m)[;:] (remove it, or )?(pass|implement|write an?|use|see|here see|give tokens) [^\n;]*` +
		`(\b(client|sasl|tls|serde|producer|consumer|partition)\.[A-Z]|\bNewTyped\b).*$`)
)

// WithoutGo replaces the advice for Go programs in a message.
func WithoutGo(message string) string {
	message = strings.NewReplacer(goAdvice...).Replace(inGo().ReplaceAllString(message, ""))
	message = otherJSON().ReplaceAllString(message, "$1: is that the URL of a schema registry?")
	return goOnly().ReplaceAllString(message, "; ottla cannot use it: remove it")
}
