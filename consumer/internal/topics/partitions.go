package topics

import (
	"fmt"
	"strings"
)

// Compare orders partitions by topic and number.
func Compare(a, b topicPartition) int {
	if n := strings.Compare(a.Topic, b.Topic); n != 0 {
		return n
	}
	return int(a.Partition) - int(b.Partition)
}

// Format formats up to ten partitions for the log.
func Format(parts []topicPartition) string {
	const most = 10
	var names []string
	for _, tp := range parts[:min(len(parts), most)] {
		names = append(names, tp.String())
	}
	if more := len(parts) - most; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
