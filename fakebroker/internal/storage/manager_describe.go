package storage

import "github.com/ottla-kafka/ottla/fakebroker/internal/vfs"

// DirContent describes a log dir for DescribeLogDirs.
type DirContent struct {
	DirState
	Total, Usable int64 // bytes of the disk; -1 if unknown
	Logs          []LogInfo
}

// LogInfo is one log in a log dir.
type LogInfo struct {
	Partition TopicPartition
	Size      int64 // bytes of all batches
	OffsetLag int64 // for a future replica: how many offsets it lags the current one; else 0
	Future    bool  // the log is moving to this log dir
}

// Describe returns the content of all log dirs, with logs sorted by topic and partition. An offline log dir lists no
// logs.
func (m *Manager) Describe() []DirContent {
	var all []DirContent
	for i, state := range m.Dirs() {
		c := DirContent{DirState: state, Total: -1, Usable: -1}
		if state.Err == nil {
			c.Total, c.Usable = vfs.DiskSpace(m.opts.FS, state.Path)
			for _, l := range m.logsIn(m.dirs[i]) {
				c.Logs = append(c.Logs, LogInfo{Partition: l.partition, Size: l.Size()})
			}
			c.Logs = append(c.Logs, m.movingTo(m.dirs[i])...)
		}
		all = append(all, c)
	}
	return all
}
