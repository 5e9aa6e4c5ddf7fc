package topics

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// assignmentFile is the JSON of Apache Kafka's kafka-reassign-partitions.
type assignmentFile struct {
	Version    int             `json:"version"`
	Partitions []assignmentRow `json:"partitions"`
}

type assignmentRow struct {
	Topic     string   `json:"topic"`
	Partition *int32   `json:"partition"`
	Replicas  []*int32 `json:"replicas"` // pointers, because null would become broker 0
	LogDirs   []string `json:"log_dirs,omitempty"`
}

const exampleAssignment = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]}]}`

// move is the new replicas of one partition. The first one is the preferred leader.
type move struct {
	admin.TopicPartition
	replicas []int32
}

// readMoves reads an assignmentFile. The name - is stdin.
func readMoves(name string, stdin io.Reader) (moves []move, err error) {
	data, err := cli.ReadText(name, stdin)
	if err != nil {
		return nil, err
	}
	var file assignmentFile
	err = json.Unmarshal(data, &file)
	syntax, notJSON := errors.AsType[*json.SyntaxError](err)
	field, wrongType := errors.AsType[*json.UnmarshalTypeError](err)
	lineAt := func(offset int64) int { return 1 + bytes.Count(data[:max(0, offset-1)], []byte("\n")) }
	switch {
	case bytes.Contains(data, []byte("Proposed partition reassignment")):
		return nil, fmt.Errorf("%s has the whole output of --generate: keep only the JSON that you want", name)
	case notJSON:
		return nil, fmt.Errorf("%s is not JSON: line %d: %w", name, lineAt(syntax.Offset), err)
	case wrongType && field.Field != "":
		return nil, fmt.Errorf("%s is no list of partitions: line %d: %s cannot be this %s: expected %s",
			name, lineAt(field.Offset), field.Field, field.Value, exampleAssignment)
	case err != nil || len(file.Partitions) == 0 || file.Version > 1:
		return nil, fmt.Errorf("%s is no list of partitions: expected %s", name, exampleAssignment)
	}
	seen := map[admin.TopicPartition]bool{}
	for i, row := range file.Partitions {
		m, err := row.move()
		if err == nil && seen[m.TopicPartition] {
			err = fmt.Errorf("%v is there twice", m.TopicPartition)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: entry %d: %w", name, i+1, err)
		}
		moves, seen[m.TopicPartition] = append(moves, m), true
	}
	return moves, nil
}

func (r assignmentRow) move() (move, error) {
	if r.Topic == "" || r.Partition == nil || len(r.Replicas) == 0 { // no replicas would cancel a reassignment
		return move{}, errors.New("expected a topic, a partition and replicas, as in " + exampleAssignment)
	}
	if slices.ContainsFunc(r.LogDirs, func(dir string) bool { return dir != "any" }) {
		return move{}, errors.New(`log_dirs can only be "any": use 'ottla log-dirs move' afterwards`)
	}
	m := move{TopicPartition: admin.TopicPartition{Topic: r.Topic, Partition: *r.Partition}}
	for _, id := range r.Replicas {
		if id == nil || slices.Contains(m.replicas, *id) {
			return m, fmt.Errorf("the replicas of %v must be different broker ids", m.TopicPartition)
		}
		m.replicas = append(m.replicas, *id)
	}
	return m, nil
}

// fileOf returns the file that readMoves reads as these moves.
func fileOf(moves []move) assignmentFile {
	file := assignmentFile{Version: 1}
	for _, m := range moves {
		row := assignmentRow{Topic: m.Topic, Partition: &m.Partition}
		for _, id := range m.replicas {
			row.Replicas = append(row.Replicas, &id)
		}
		file.Partitions = append(file.Partitions, row)
	}
	return file
}

// spreadLeaders rotates the replicas of each move, so that the brokers lead as evenly as the replicas allow.
func spreadLeaders(moves []move) {
	led := map[int32][]int{} // indexes of moves
	for _, m := range moves {
		for _, id := range m.replicas {
			led[id] = nil
		}
	}
	for i := range moves {
		addLeader(moves, led, i)
	}
	for leader, indexes := range led {
		for _, i := range indexes {
			first := slices.Index(moves[i].replicas, leader)
			moves[i].replicas = slices.Concat(moves[i].replicas[first:], moves[i].replicas[:first])
		}
	}
}

// addLeader finds a leader for one more move. Earlier moves change theirs if that lets an idler broker take one.
func addLeader(moves []move, led map[int32][]int, added int) {
	type handover struct {
		move int
		from int32
	}
	takes := map[int32]handover{}
	var reached []int32
	offer := func(h handover) {
		for _, id := range moves[h.move].replicas {
			if _, seen := takes[id]; !seen {
				takes[id], reached = h, append(reached, id)
			}
		}
	}
	offer(handover{move: added})
	for next := 0; next < len(reached) && len(reached) < len(led); next++ {
		for _, i := range led[reached[next]] {
			offer(handover{i, reached[next]})
		}
	}
	id := slices.MinFunc(reached, func(a, b int32) int { return len(led[a]) - len(led[b]) })
	for takes[id].move != added {
		h := takes[id]
		led[id] = append(led[id], h.move)
		led[h.from] = slices.DeleteFunc(led[h.from], func(i int) bool { return i == h.move })
		id = h.from
	}
	led[id] = append(led[id], added)
}
