package machine_test

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Wishes for metadata are one wish, and attempts keep their distance.
func ExampleRefresh() {
	now := time.Unix(1000, 0)
	r := machine.Refresh{MaxAge: 5 * time.Minute, Backoff: backoff.Exponential{First: 100 * time.Millisecond, Most: time.Second}}
	r.Want()
	r.Want()
	fmt.Println(r.IsDue(now))
	r.Started(now)
	r.Succeeded(now, true, true)
	fmt.Println(r.IsDue(now), r.IsDue(now.Add(5*time.Minute)))
	// Output:
	// true
	// false true
}

// The first bytes of a response show whether the peer is a Kafka broker.
func ExampleFrameLength() {
	fmt.Println(machine.FrameLength([]byte{0, 0, 1, 0}, 1<<20))
	_, err := machine.FrameLength([]byte("HTTP"), 1<<20)
	fmt.Println(err)
	// Output:
	// 256 <nil>
	// an HTTP response came instead of a Kafka response (read as length 1213486160)
}
