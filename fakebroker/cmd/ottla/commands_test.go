package main

import (
	"context"
	"errors"
	"io"
	"net"
	"reflect"
	"slices"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// A command that inherits Connection.Run compiles without the method RunConnected, and panics when it is used.
func TestEveryCommandHasAMethodToRun(t *testing.T) {
	t.Setenv("OTTLA_CONFIG_DIR", t.TempDir())
	t.Setenv("OTTLA_PROFILE", "missing") // ends each command before it connects
	std := cli.Streams{Out: io.Discard, Err: io.Discard,
		Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no network") }}

	// start calls Run if it has the signature of Connection.Run.
	start := func(node *kong.Node) {
		command, ok := node.Target.Addr().Interface().(interface {
			Run(context.Context, cli.Streams, *kong.Context) error
		})
		if ok {
			err := command.Run(t.Context(), std, &kong.Context{Path: []*kong.Path{{Command: node}}})
			assert.Equal(t, cli.ExitUsage, cli.ExitCode(err), "%s: %v", node.Path(), err)
		}
	}

	for _, node := range newParser(nil).Model.Leaves(false) {
		assert.True(t, node.Target.Addr().MethodByName("Run").IsValid(), "%s has no method Run", node.Path())
		assert.NotPanics(t, func() { start(node) }, "%s needs the method Run or RunConnected", node.Path())
	}

	forgetful := &kong.Node{Target: reflect.ValueOf(&struct{ cli.TableCmd }{}).Elem()}
	assert.Panics(t, func() { start(forgetful) }, "the test must notice a command without RunConnected")
}

// A command line is parsed without the other commands. Nothing that the whole grammar gives a command may be lost.
func TestACommandIsTheSameWithoutTheOthers(t *testing.T) {
	for _, leaf := range newParser(nil).Model.Leaves(false) {
		var words []string
		for node := leaf; node.Parent != nil; node = node.Parent {
			words = slices.Insert(words, 0, node.Name)
		}
		alone := newParser(words).Model.Leaves(false)
		if assert.Len(t, alone, 1, "a name of several words needs the tag name: %s", words) {
			assert.Equal(t, leaf.FullPath(), alone[0].FullPath())
			assert.Equal(t, leaf.Target.Type(), alone[0].Target.Type())
		}

		if group := leaf.Parent; group.Parent != nil {
			assert.Empty(t, group.Flags, "%s would lose these flags", words)
			for method := range group.Target.Addr().Type().Methods() {
				assert.Equal(t, "Help", method.Name, "%s would lose this hook", words)
			}
		}
	}
}
