package backoff_test

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// Waits double up to the most; the same seed varies them in the same way.
func ExampleExponential() {
	b := backoff.Exponential{First: 100 * time.Millisecond, Most: time.Second}
	for failures := range 6 {
		fmt.Print(b.Exact(failures), " ")
	}
	one, two := backoff.NewRand(1), backoff.NewRand(1)
	fmt.Println(b.After(3, &one) == b.After(3, &two))
	// Output: 100ms 100ms 200ms 400ms 800ms 1s true
}
