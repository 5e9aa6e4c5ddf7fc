package storage

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// caseBlind finds the directory of topic orders under the name Orders, too.
type caseBlind struct{ vfs.FS }

func blind(name string) string { return strings.ReplaceAll(name, "Orders", "orders") }

func (f caseBlind) Mkdir(dir string) error              { return f.FS.Mkdir(blind(dir)) }
func (f caseBlind) List(dir string) ([]vfs.Info, error) { return f.FS.List(blind(dir)) }
func (f caseBlind) Rename(from, to string) error        { return f.FS.Rename(blind(from), blind(to)) }
func (f caseBlind) Open(name string, flag vfs.Flag) (vfs.File, error) {
	return f.FS.Open(blind(name), flag)
}

func TestATopicDoesNotTakeTheDirectoryOfOneInAnotherCase(t *testing.T) {
	m := testManager(t, caseBlind{vfs.NewMem()})
	l := create(t, m, "orders", 0)
	appendOK(t, l, batchOf("a"))
	_, err := m.Create(TopicPartition{Topic: "Orders"}, wire.UUID{9}, *l.config.Load(), t0)
	require.ErrorContains(t, err, "directory orders-0 is in the way")
	require.NoError(t, m.Dirs()[0].Err)
	appendOK(t, l, batchOf("b"))
}
