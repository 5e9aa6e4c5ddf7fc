package topics

import (
	"fmt"
	"slices"
	"strings"
)

// Names returns the topics of partitions, sorted.
func Names(parts []topicPartition) (names []string) {
	for _, tp := range parts {
		names = append(names, tp.Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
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
