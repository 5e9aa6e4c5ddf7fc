package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
)

// Position is the place of a record in an input. The zero value is none.
type Position struct {
	partition *client.TopicPartition
	offset    int64
}

// Place returns the partition and the offset, which is -1 if there is none.
func (p Position) Place() (client.TopicPartition, int64) {
	if p.partition == nil {
		return client.TopicPartition{}, -1
	}
	return *p.partition, p.offset
}

// String names the record, never its content.
func (p Position) String() string {
	tp, offset := p.Place()
	return fmt.Sprintf("the record at offset %d of %s", offset, tp)
}

// Source returns the position of the current item. A row that is due has none.
func (st *StageTask) Source() Position {
	if in := st.current.input; in != nil {
		return Position{&in.TopicPartition, in.head().Offset}
	}
	return Position{}
}

// StateFollows reports whether the results of a node reach an operator with state, in any stage.
func (st *StageTask) StateFollows(n *Node) bool {
	return st.task.layout.Plan.follows(n, stateful, nil)
}
