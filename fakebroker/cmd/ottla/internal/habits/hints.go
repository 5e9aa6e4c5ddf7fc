package habits

import (
	"fmt"
	"slices"
	"strings"
)

// commandHints are for commands of rpk and modes of kcat.
var commandHints = map[string]string{
	"-C":                    "use 'ottla consume TOPIC'; it takes kcat's -b, -t, -p, -o, -c, -e, -f, -K, -F and -X",
	"-P":                    "use 'ottla produce TOPIC'; it takes kcat's -b, -t, -p, -K, -H, -z, -F and -X",
	"-G":                    "use 'ottla consume TOPIC -g GROUP'",
	"-L":                    "use 'ottla brokers list' and 'ottla topics describe'",
	"cluster config":        "use 'ottla brokers config [BROKER] [KEY=VALUE]'",
	"cluster health":        "use 'ottla brokers describe' and 'ottla topics describe --under-replicated'",
	"cluster logdirs":       "use 'ottla log-dirs describe'",
	"groups seek":           "use 'ottla groups reset-offsets GROUP --to-earliest', or --to-latest or --to-datetime TIME",
	"topics add-partitions": "use 'ottla topics alter TOPIC --partitions N', where N is the new total",
	"topics alter-config":   "use 'ottla topics alter TOPIC --config KEY=VALUE'",
	"security acl":          "use 'ottla acls'",
	"security user":         "use 'ottla users'",
}

// flagHints are for flags that a command does not have. The key is the command and the flag.
var flagHints = map[string]string{
	"consume -J":                        "use -o jsonl",
	"consume -s":                        "use --decode for Avro, Protobuf and JSON Schema",
	"consume -C":                        "leave it out",
	"consume -q":                        "leave it out: only records go to stdout",
	"consume -u":                        "leave it out: records are printed as they arrive",
	"consume -D":                        `use -f, as in -f '%s;'`,
	"consume -k":                        "use -K SEP to print keys",
	"consume --read-committed":          "use --isolation read_committed",
	"consume --timeout-ms":              "use -e to stop at the end, or -n N to stop after N records",
	"consume --formatter":               "use -f FORMAT or -o jsonl, and --decode for records with a schema",
	"consume --formatter-property":      `use -K SEP to print keys, or -f FORMAT, as in -f '%p %o %k %s\n'`,
	"produce -P":                        "leave it out",
	"produce -l":                        "leave it out: each line of a file is a record",
	"produce -Z":                        `use --input jsonl, and {"key":"k","value":null} for a tombstone`,
	"produce -f":                        "use -k SEP for lines with keys, or --input jsonl",
	"produce --reader-property":         "use -k SEP for lines with keys, or --input jsonl",
	"produce --schema-id":               "use --value-schema-id ID, or --value-schema latest",
	"produce --schema-key-id":           "use --key-schema-id ID, or --key-schema latest",
	"produce --schema-type":             "use --value-message NAME",
	"groups reset-offsets --export":     "use 'ottla groups offsets GROUP' to save the committed offsets",
	"groups reset-offsets --to":         "use --to-earliest, --to-latest or --to-datetime TIME",
	"groups reset-offsets --dry-run":    "leave it out: nothing changes without --execute",
	"groups reset-offsets --all-topics": "leave it out: without --topic, all topics with a committed offset move",
}

// argumentFlags are flags for what most commands take as an argument.
var argumentFlags = map[string]string{"--topic": "topic", "-t": "topic", "--group": "group", "-g": "group"}

// CommandHint returns what to write for a command of another tool, or "". args are the result of Rewrite.
func CommandHint(args []string) string {
	if hint := toolHint(args[0], args[1:]); hint != "" {
		return hint
	}
	if len(args) > 1 {
		if name := args[0] + " " + args[1]; commandHints[name] != "" {
			return fmt.Sprintf("there is no command '%s': %s", name, commandHints[name])
		}
	}
	for _, arg := range args {
		if mode := arg[:min(2, len(arg))]; strings.HasPrefix(args[0], "-") && commandHints[mode] != "" {
			return fmt.Sprintf("%s is a mode of kcat: %s", mode, commandHints[mode])
		}
	}
	return ""
}

// FlagHint returns what to write for a flag that a command lacks, or "". command is such as "topics create".
// arguments are the names of its positional arguments.
func FlagHint(command, flag string, arguments []string) string {
	if noun := argumentFlags[flag]; slices.Contains(arguments, noun) {
		return fmt.Sprintf("write the %s without a flag, as in 'ottla %s %s'", noun, command, strings.ToUpper(noun))
	}
	if flag == "--json" {
		return "use -o json, or -o jsonl"
	}
	if flag == "--zookeeper" {
		return "use -b HOST:PORT with the address of a broker"
	}
	return flagHints[command+" "+flag]
}
