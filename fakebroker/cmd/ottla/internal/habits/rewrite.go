package habits

import (
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// Rewrite returns a command line in the spelling that the parser takes. The result is never empty.
func Rewrite(args []string) []string {
	switch {
	case len(args) == 0:
		return []string{"--help"}
	case args[0] == "help":
		return Rewrite(append(args[1:len(args):len(args)], "--help"))
	case args[0] == "--version" || args[0] == "-v":
		return []string{"version"}
	}
	args = append([]string{Plural(strings.TrimSuffix(strings.TrimSuffix(args[0], ".sh"), ".bat"))}, args[1:]...)
	if args[0] == "test" {
		return attachNegativeValues(goFlags(args))
	}
	if len(args) > 1 {
		if command, ok := sameCommands[args[0]+" "+args[1]]; ok {
			args = append(strings.Fields(command), args[2:]...)
		} else if args[1] == "ls" && args[0] != "produce" && args[0] != "consume" { // there it is a topic
			args[1] = "list"
		}
	}
	return attachNegativeValues(args)
}

// sameCommands are other tools' names for commands that take the same arguments here.
var sameCommands = map[string]string{
	"topics produce":    "produce",
	"topics consume":    "consume",
	"txns find-hanging": "txns hanging",
	"cluster info":      "brokers describe",
	"cluster metadata":  "brokers describe",
}

// goFlags lets 'ottla test' take -run and others with one dash, as go test does, and keeps what follows -- for go test.
func goFlags(args []string) (out []string) {
	for i, arg := range args {
		switch {
		case arg == "--":
			for _, flag := range args[i+1:] {
				out = append(out, "--go-test="+flag)
			}
			return out
		case len(arg) > 2 && arg[0] == '-' && arg[1] != '-':
			arg = "-" + arg
		}
		out = append(out, arg)
	}
	return out
}

// Plural returns the name of a command of the first level: people also write topic, group, txn, producer.
func Plural(word string) string {
	switch word {
	case "topic", "broker", "group", "txn", "producer", "acl", "user", "quota", "profile", "token", "feature", "stream":
		return word + "s"
	case "transaction", "transactions":
		return "txns"
	case "schema", "schemas":
		return "registry"
	}
	return word
}

// negative matches a negative number or duration, such as -5, -1h or -P1D.
var negative = lazy.Regexp(`^-(\d|PT?\d+[DWHMS])`)

// attachNegativeValues joins a negative value to the flag before it, as in -o -5. Kong would take it for a flag.
func attachNegativeValues(args []string) (out []string) {
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return append(out, args[i:]...)
		}
		if i+1 < len(args) && negative().MatchString(args[i+1]) {
			switch {
			case strings.HasPrefix(arg, "--") && !strings.Contains(arg, "="):
				arg, i = arg+"="+args[i+1], i+1
			case len(arg) == 2 && arg[0] == '-':
				arg, i = arg+args[i+1], i+1
			}
		}
		out = append(out, arg)
	}
	return out
}
