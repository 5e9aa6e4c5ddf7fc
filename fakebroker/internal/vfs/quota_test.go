package vfs

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestAQuotaCountsWhatFilesHold(t *testing.T) {
	q, m := NewQuota(1000), NewMem()
	write := func(m *MemFS, name string, bytes int) { require.NoError(t, WriteFile(m, name, make([]byte, bytes))) }
	require.NoError(t, m.MkdirAll("a/b"))
	write(m, "a/before", 100)
	m.Charge(q)
	write(m, "a/b/one", 200)
	write(m, "two", 300)
	write(m, "two", 250)
	write(m, "three", 50)
	require.EqualValues(t, 600, q.Used())
	require.NoError(t, q.Admit(400, false))
	err := q.Admit(401, false)
	require.True(t, IsFull(err))
	require.Contains(t, Lack(err), "limit of 1000 bytes: delete topics, keep the data on disk with --data")
	require.NoError(t, q.Admit(401, true))

	clone := m.Clone()
	clone.Charge(q)
	require.EqualValues(t, 600, q.Used(), "a clone shares its bytes")
	write(clone, "two", 7)
	require.EqualValues(t, 607, q.Used())
	clone.Charge(nil)

	require.NoError(t, m.Rename("three", "two"))
	require.EqualValues(t, 350, q.Used())
	require.NoError(t, m.RemoveAll("a"))
	require.NoError(t, m.Remove("two"))
	require.Zero(t, q.Used())
}

func TestTheLowestLimitOfTheControlGroupsCounts(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"none": {nil, unlimited},
		"a parent has it": {map[string]string{"proc/self/cgroup": "0::/a/b\n",
			"sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "5000\n"}, 5000},
		"a container sees the top": {map[string]string{"proc/self/cgroup": "0::/docker/1f\n", "sys/fs/cgroup/memory.max": "7000\n"}, 7000},
		"version 1": {map[string]string{"proc/self/cgroup": "5:cpu:/x\n4:memory:/y\n",
			"sys/fs/cgroup/memory/y/memory.limit_in_bytes": "9000\n", "sys/fs/cgroup/x/memory.max": "1\n"}, 9000},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, c.want, cgroupMemory(root), name)
	}
	require.Positive(t, ProcessQuota.Limit())
}
