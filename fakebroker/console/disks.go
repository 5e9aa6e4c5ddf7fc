package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

// diskData is the page of sizes on disk.
type diskData struct {
	LogDirs []logDir    `json:"log_dirs"`
	Topics  []topicSize `json:"topics"`            // the largest first
	Problem string      `json:"problem,omitempty"` // why sizes may be too small
}

type logDir struct {
	Broker   int32  `json:"broker"`
	Path     string `json:"path"`
	Replicas int    `json:"replicas"`
	Bytes    int64  `json:"bytes"`       // of the replicas
	Free     int64  `json:"free_bytes"`  // of the disk; -1 if unknown
	Total    int64  `json:"total_bytes"` // of the disk; -1 if unknown
	Failed   bool   `json:"failed"`
}

type topicSize struct {
	Name     string `json:"name"`
	Replicas int    `json:"replicas"`
	Bytes    int64  `json:"bytes"`                 // of all replicas
	Largest  int64  `json:"largest_replica_bytes"` // shows a skewed key
}

// disks requests the sizes when the page is opened. The watcher keeps only the sum for each topic.
func (v *view) disks() (any, error) {
	ctx, cancel := context.WithTimeoutCause(v.ctx(), apiWait, fmt.Errorf("no response within %v", apiWait))
	defer cancel()
	dirs, err := v.c.admin.DescribeLogDirs(ctx)
	if err != nil && len(dirs) == 0 {
		return nil, err
	}
	d, topics := diskData{LogDirs: []logDir{}}, map[string]topicSize{}
	for _, dir := range dirs {
		row := logDir{dir.Broker, dir.Path, len(dir.Replicas), 0, dir.UsableBytes, dir.TotalBytes, dir.Err != nil}
		for _, r := range dir.Replicas {
			t := topics[r.Topic]
			topics[r.Topic] = topicSize{r.Topic, t.Replicas + 1, t.Bytes + r.Bytes, max(t.Largest, r.Bytes)}
			row.Bytes += r.Bytes
		}
		d.LogDirs = append(d.LogDirs, row)
	}
	for _, b := range v.BrokerTable() {
		if !slices.ContainsFunc(d.LogDirs, func(dir logDir) bool { return dir.Broker == b.ID }) {
			err = cmp.Or(err, fmt.Errorf("broker %d has not reported its log dirs", b.ID))
		}
	}
	if err != nil {
		d.Problem = "Some replicas are not counted: " + records.ErrorText(err)
	}
	bySize := slices.SortedFunc(maps.Values(topics), func(a, b topicSize) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	d.Topics = matching(v, bySize, func(t topicSize) string { return t.Name }, nil)
	return d, nil
}

func (v *view) SizeTable(d diskData) part[topicSize] { return paged(v, d.Topics) }
