package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
)

// onlyReads reports whether a command line neither changes anything nor plans a change. All other lines name their
// cluster on stderr, so a new command does that until it is listed here.
func onlyReads(line *kong.Context) bool {
	var flags, arguments []string
	for _, step := range line.Path {
		switch {
		case step.Flag != nil:
			flags = append(flags, step.Flag.Name)
		case step.Positional != nil:
			arguments = append(arguments, fmt.Sprint(step.Positional.Target.Interface()))
		}
	}
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(flags, name) })
	}
	switch name := line.Selected().Name; name {
	case "list", "describe", "members", "lag", "offsets", "hanging", "replication", "check", "doctor",
		"subjects", "schema", "versions":
		return true
	case "consume":
		return !has("group", "share-group")
	case "config":
		return !strings.Contains(strings.Join(arguments, ""), "=")
	case "compatibility":
		return len(arguments) < 2
	case "reassign":
		return !has("to", "cancel", "from-file")
	default:
		return strings.HasPrefix(name, "kafka-") && has("list", "describe")
	}
}

// announce says where a plan or a change goes.
func (c *Connection) announce(stderr io.Writer, to route) {
	if !c.changes {
		return
	}
	origin := to.from.name
	if to.profile != "" && to.from.profile == nil {
		origin += ", with profile " + to.profile
	}
	fmt.Fprintf(stderr, "ottla: %s %s (%s)\n", to.side.noun, to.side.shown(to.address), origin)
}
