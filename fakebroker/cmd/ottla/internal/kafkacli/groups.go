package kafkacli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/groups"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// kafkaGroups holds the flags and the state that kafka-share-groups and kafka-streams-groups share.
type kafkaGroups struct {
	cli.Connection
	List          bool `xor:"action" required:"" help:"List the groups."`
	Describe      bool `xor:"action" required:"" help:"Show offsets, members or states."`
	Delete        bool `xor:"action" required:"" help:"Delete groups."`
	ResetOffsets  bool `xor:"action" required:"" help:"Move the offsets of groups without members."`
	DeleteOffsets bool `xor:"action" required:"" help:"Delete the offsets of topics in one group."`

	Group     []string     `xor:"groups" sep:"none" help:"A group (may be repeated)."`
	AllGroups bool         `xor:"groups" help:"All groups of this kind."`
	Members   bool         `xor:"view" help:"Describe the members."`
	Offsets   bool         `xor:"view" help:"Describe the offsets (default)."`
	State     optionalWord `xor:"view" help:"Describe or list the states. With --list, states may follow, such as stable,empty."`
	Verbose   bool         `help:"Show the epochs, too."`
	Timeout   int64        `default:"30000" placeholder:"MS" help:"How long the command may take."`

	groups.ResetTarget
	FromFile string `xor:"to" placeholder:"FILE" help:"Move to the offsets in a file of --export."`
	DryRun   bool   `xor:"do" help:"Only show the new offsets (default)."`
	Execute  bool   `xor:"do" help:"Move the offsets."`
	Export   bool   `help:"Print the new offsets as CSV."`

	// Set by run.
	*cli.Session `kong:"-"`
	kind         admin.GroupType
}

// optionalWord is a flag whose value may be left out.
type optionalWord struct {
	set  bool
	word string
}

// Decode implements kong.MapperValue.
func (o *optionalWord) Decode(ctx *kong.DecodeContext) error {
	o.set = true
	if ctx.Scan.Peek().IsValue() {
		return ctx.Scan.PopValueInto("value", &o.word)
	}
	return nil
}

// run handles --list, or calls act with the groups of the command line. topics is whether the flags name any topic.
func (c *kafkaGroups) run(ctx context.Context, std cli.Streams, kind admin.GroupType, topics bool, act func(context.Context, []admin.Group) error) error {
	needsTopics := c.DeleteOffsets || (c.ResetOffsets && c.FromFile == "")
	switch {
	case !c.List && len(c.Group) == 0 && !c.AllGroups:
		return cli.Usagef("name the groups with --group or --all-groups")
	case c.DeleteOffsets && len(c.Group) != 1:
		return cli.Usagef("--delete-offsets takes one --group")
	case !topics && needsTopics:
		return cli.Usagef("name the topics whose offsets are meant; --help has the flags")
	}
	return c.WithSession(ctx, std, func(s *cli.Session) error {
		ctx, cancel := context.WithTimeout(ctx, time.Duration(c.Timeout)*time.Millisecond)
		defer cancel()
		c.kind = kind
		c.Session = s
		if c.List {
			return c.list(ctx)
		}
		groups, err := c.groups(ctx)
		if err != nil {
			return err
		}
		if c.ResetOffsets && !c.Execute && !c.DryRun {
			std.Notef("nothing is changed: add --execute to move the offsets")
		}
		return act(ctx, groups)
	})
}

func (c *kafkaGroups) list(ctx context.Context) error {
	words := strings.FieldsFunc(c.State.word, func(r rune) bool { return r == ',' || r == ' ' })
	states, err := cli.EachOneOf[admin.GroupState]("--state", words, groups.States)
	if err != nil {
		return err
	}

	groups, err := c.Admin.ListGroups(ctx, admin.GroupFilter{States: states, Types: []admin.GroupType{c.kind}})
	var rows [][]any
	for _, g := range groups {
		rows = append(rows, []any{g.ID, g.State})
		if !c.State.set {
			c.Println(g.ID)
		}
	}
	if c.State.set {
		c.table("GROUP:15|STATE", rows)
	}
	return err
}

// groups describes the groups of the command line. A reset may name a share group that does not exist yet.
func (c *kafkaGroups) groups(ctx context.Context) ([]admin.Group, error) {
	names := slices.Sorted(slices.Values(c.Group))
	if c.AllGroups {
		all, err := c.Admin.ListGroups(ctx, admin.GroupFilter{Types: []admin.GroupType{c.kind}})
		if err != nil {
			return nil, err
		}
		for _, g := range all {
			names = append(names, g.ID)
		}
	}
	groups, _ := c.Admin.DescribeGroups(ctx, names...) // each row has its own error
	for _, g := range groups {
		switch {
		case errors.Is(g.Err, errcode.GroupIdNotFound) && c.ResetOffsets && c.kind == admin.ShareGroup:
		case g.Err != nil:
			return nil, c.GroupError(ctx, g.ID, g.Err)
		case g.Type != c.kind:
			return nil, fmt.Errorf("group %s is of type %s, and this command is for type %s: 'ottla groups' takes every type", g.ID, g.Type, c.kind)
		}
	}
	return groups, nil
}

// describeEach calls describe for all groups side by side, and prints their texts in order. describe gets a copy of c
// that writes to buffers.
func (c *kafkaGroups) describeEach(ctx context.Context, groups []admin.Group,
	describe func(*kafkaGroups, context.Context, admin.Group) error) error {
	type printed struct{ out, err strings.Builder }
	texts, errs := cli.SideBySide(groups, func(g admin.Group) (*printed, error) {
		own, text := *c, new(printed)
		own.Session = new(*c.Session)
		own.Out, own.Err = &text.out, &text.err
		return text, describe(&own, ctx, g)
	})
	for _, text := range texts {
		fmt.Fprint(c.Out, text.out.String())
		fmt.Fprint(c.Err, text.err.String())
	}
	return errors.Join(errs...)
}

// delete deletes groups, and returns their names as Apache Kafka's tools list them.
func (c *kafkaGroups) delete(ctx context.Context, all []admin.Group) (string, error) {
	names := groups.IDs(all)
	c.warnOfLists(ctx, groups.WarnOfDeletedLists, names)
	if _, err := c.Admin.DeleteGroups(ctx, names...); err != nil {
		return "", err
	}
	list := "'" + strings.Join(names, "', '") + "'"
	c.Printf("Deletion of requested %s groups (%s) was successful.\n", strings.ToLower(string(c.kind)), list)
	return list, nil
}

// warnOfLists calls warn with the offsets of each group. A streams group keeps the offsets of a classic group that had
// its name, and so their lists.
func (c *kafkaGroups) warnOfLists(ctx context.Context, warn func(*cli.Session, string, []admin.GroupOffset), names []string,
	partitions ...admin.TopicPartition) {
	if c.kind == admin.ShareGroup {
		return
	}
	offsets, _ := cli.SideBySide(names, func(name string) ([]admin.GroupOffset, error) { // the command reports a real problem
		return c.Admin.ListGroupOffsetsNow(ctx, name, partitions...)
	})
	for i, name := range names {
		warn(c.Session, name, offsets[i])
	}
}

// table prints rows under heads of the form NAME:WIDTH|NAME:WIDTH. A column widens to fit its cells. A column whose
// name begins with + appears only with --verbose.
func (c *kafkaGroups) table(heads string, rows [][]any) {
	lines := make([]string, len(rows)+1)
	for i, head := range strings.Split(heads, "|") {
		head, verbose := strings.CutPrefix(head, "+")
		if verbose && !c.Verbose {
			continue
		}
		name, number, _ := strings.Cut(head, ":")
		width, _ := strconv.Atoi(number) // the last column has none
		cells := []string{name}
		for _, row := range rows {
			cells = append(cells, cli.CellText(row[i]))
			width = max(width, len(cli.CellText(row[i])))
		}
		for n, cell := range cells {
			lines[n] += fmt.Sprintf("%-*s ", width, cell)
		}
	}
	for _, line := range lines {
		c.Println(strings.TrimRight(line, " "))
	}
}

// statusText returns a cell of the column STATUS.
func statusText(err error) string {
	if err != nil {
		return "Error: " + err.Error()
	}
	return "Successful"
}
