package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/habits"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// usage returns the message for a command line that cannot be parsed: the mistake, and which help to read.
func usage(line *kong.Context, err error, args []string) string {
	node := cmp.Or(line.Selected(), line.Model.Node)
	command := strings.TrimSpace("ottla " + cli.CommandOf(line))
	return fmt.Sprintf("ottla: %s\nottla: see '%s --help'\n", rewordParseError(err.Error(), command, node, args), command)
}

var (
	missingArgument = lazy.Regexp(`^expected "(<.*)"$`)
	extraArgument   = lazy.Regexp(`^unexpected argument (\S+?)(, did you mean (.*))?$`)
	unknownFlag     = lazy.Regexp(`^unknown flag (-\S+?)(, did you mean (.*))?$`)
)

// rewordParseError rewrites an error of kong in plain words, and adds a hint where there is one.
func rewordParseError(text, command string, node *kong.Node, args []string) string {
	text = strings.Replace(text, `must be one of "",`, "must be one of ", 1) // "" stands for "not given"
	commands := childNames(node)
	if m := missingArgument().FindStringSubmatch(text); m != nil {
		return fmt.Sprintf("%s is missing: %s %s", strings.Fields(m[1])[0], command, m[1])
	}
	if strings.HasPrefix(text, "expected one of ") && len(commands) > 0 {
		return fmt.Sprintf("a command is missing after '%s': %s", command, strings.Join(commands, ", "))
	}
	if m := extraArgument().FindStringSubmatch(text); m != nil && len(commands) > 0 {
		switch {
		case m[3] != "":
			return fmt.Sprintf("unknown command '%s', did you mean %s?", m[1], narrowSuggestions(m[1], strings.TrimSuffix(m[3], "?")))
		case len(args) > 1 && node.Parent == nil && slices.Contains(subcommands(node, habits.Plural(args[1])), args[0]):
			return fmt.Sprintf("unknown command '%s', did you mean 'ottla %s %s'?", m[1], habits.Plural(args[1]), args[0])
		}
		return fmt.Sprintf("unknown command '%s': use %s", m[1], strings.Join(commands, ", "))
	}
	m := unknownFlag().FindStringSubmatch(text)
	if m == nil {
		return text
	}

	var arguments []string
	for _, a := range node.Positional {
		arguments = append(arguments, a.Name)
	}
	if hint := habits.FlagHint(strings.TrimPrefix(command, "ottla "), m[1], arguments); hint != "" {
		return fmt.Sprintf("unknown flag %s: %s", m[1], hint)
	}
	if m[3] == "" && command == "ottla test" {
		return fmt.Sprintf("unknown flag %s: write flags of go test after --, as in 'ottla test ./orders -- -race'", m[1])
	}
	if len(commands) > 0 {
		if name := strings.TrimLeft(m[1], "-"); slices.Contains(commands, name) {
			return fmt.Sprintf("unknown flag %s, did you mean '%s %s'?", m[1], command, name)
		}
		return fmt.Sprintf("unknown flag %s: write flags after the command, as in 'ottla topics list -b localhost:9092'", m[1])
	}
	return text
}

// subcommands returns the names of the subcommands of a top-level command.
func subcommands(root *kong.Node, name string) []string {
	if i := slices.Index(childNames(root), name); i >= 0 {
		return childNames(root.Children[i])
	}
	return nil
}

func childNames(node *kong.Node) (names []string) {
	for _, c := range node.Children {
		names = append(names, c.Name)
	}
	return names
}

// narrowSuggestions narrows kong's suggestions, such as 'one of "serve", "users"', if exactly one begins with the typed word.
func narrowSuggestions(word, guesses string) string {
	list, several := strings.CutPrefix(guesses, "one of ")
	if !several {
		return guesses
	}
	begin := slices.DeleteFunc(strings.Split(list, ", "), func(g string) bool { return !strings.HasPrefix(g, `"`+word) })
	if len(begin) == 1 {
		return begin[0]
	}
	return guesses
}
