package machine

import "fmt"

// DescribeMark is for the scripts.
func DescribeMark(b []byte) string {
	m, _ := decodeMark(b, 100)
	text := fmt.Sprintf("task %d is caught up at %d", m.task, m.CaughtUp)
	if m.Time >= 0 {
		text += fmt.Sprintf(", promises the time %d", m.Time)
	}
	if m.wanted > 0 {
		text += fmt.Sprintf(", and requests all to catch up at %d", m.wanted)
	}
	return text
}
