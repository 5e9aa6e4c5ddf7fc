package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// mayBeEmpty lists, by command, the flags and <arguments> that take an empty value. Everywhere else it is refused: it is
// usually an unset variable of a script, and most filters would read it as "all".
//
// A key that ends with a flag applies only if the line has that flag.
var mayBeEmpty = map[string]string{
	// Empty is a value, or means "not set" without harm.
	"produce":           "key acks compression key-message value-message",
	"profiles set":      "registry",
	"topics alter":      "delete-config",
	"registry register": "subject",
	"test":              "run",
	"console":           "token",
	"serve":             "topic profile metrics cluster-id",
	"dev":               "topic profile metrics cluster-id token listen secrets",

	// These lines only read, so "not set" does no harm.
	"consume":        "format key-separator isolation ack group share-group partition topic",
	"acls list":      "<resource> principal",
	"doctor":         "config read write",
	"groups lag":     "topic",
	"groups list":    "state type protocol",
	"quotas list":    "user client ip",
	"registry check": "subject type",
	"txns hanging":   "topic",
	"txns list":      "state producer-id longer-than pattern",

	// Apache Kafka's tools take these.
	"kafka-acls --list":               "topic group transactional-id delegation-token user-principal",
	"kafka-configs --describe":        "entity-name user client ip",
	"kafka-client-metrics":            "interval metrics match",
	"kafka-client-metrics --describe": "name",
	"kafka-share-groups":              "state",
	"kafka-streams-groups":            "state",
}

// addressFlags may be empty if another flag names the address. Connection decides that.
var addressFlags = []string{"bootstrap-server", "command-config", "registry"}

// RefuseEmpty returns an error for the first empty argument or flag value that mayBeEmpty does not list.
// line may be parsed only in part.
func RefuseEmpty(line *kong.Context) error {
	// Remainder copies the rest of the line at each step, which is too slow for thousands of flags.
	maybeEmpty := func(word string) bool { return strings.HasSuffix("="+strings.TrimRight(word, ", \t"), "=") }
	if !slices.ContainsFunc(line.Args, maybeEmpty) {
		return nil
	}

	start := 0
	for _, step := range line.Path {
		end := max(start, len(line.Args)-len(step.Remainder()))
		words := line.Args[start:end]
		start = end
		switch {
		case step.Positional != nil && slices.Contains(words, ""):
			if name := "<" + step.Positional.Name + ">"; !takesEmpty(line, name) {
				return emptyError(name)
			}
		case step.Flag != nil && hasEmptyValue(step.Flag, words) && !takesEmpty(line, step.Flag.Name):
			return emptyError("--" + step.Flag.Name)
		}
	}
	return nil
}

func emptyError(name string) error {
	return fmt.Errorf("%s is empty: is a variable not set? Give it a value, or leave it out", name)
}

// hasEmptyValue reports whether the words of one flag give it no value. A list of only commas has none either.
func hasEmptyValue(flag *kong.Flag, words []string) bool {
	var value string
	switch {
	case len(words) > 1:
		value = words[len(words)-1]
	case len(words) == 1 && strings.HasPrefix(words[0], "--") && strings.Contains(words[0], "="):
		_, value, _ = strings.Cut(words[0], "=")
	default: // a switch, or a letter with its value attached
		return false
	}
	return value == "" || (flag.IsSlice() && strings.Trim(value, ", \t") == "")
}

func takesEmpty(line *kong.Context, flag string) bool {
	command := CommandOf(line)
	if slices.Contains(addressFlags, flag) && command != "profiles set" && command != "copy" {
		return true
	}
	listed := mayBeEmpty[command]
	for _, step := range line.Path {
		if step.Flag != nil {
			listed += " " + mayBeEmpty[command+" --"+step.Flag.Name]
		}
	}
	return slices.Contains(strings.Fields(listed), flag)
}

// CommandOf returns the name of the command, such as "topics list".
func CommandOf(line *kong.Context) string {
	var words []string
	for _, step := range line.Path {
		if step.Command != nil {
			words = append(words, step.Command.Name)
		}
	}
	return strings.Join(words, " ")
}
