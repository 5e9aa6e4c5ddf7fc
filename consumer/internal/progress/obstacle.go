package progress

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// An Obstacle is something that keeps records from being processed. The client's table of waits gets it if it has a
// Role. Its Err is a sentence for people.
type Obstacle struct {
	client.Wait
	Severity Severity
}

// Severity says what an Obstacle means for Health.
type Severity uint8

// The severities, lowest first.
const (
	Waiting Severity = iota // Health does not have it
	Alarm                   // it is one of the Problems, but the consumer can read
	Unready                 // it is one of the Problems, and Health is not OK
)

// ReportAfter is how long the program may take for a record before that is a wait. With the intervals of the checks,
// the log then has it within 30 s.
const ReportAfter = 20 * time.Second

// Busy is the cause of a wait for the limit of another system. Work still moves, so it fires no alert.
const Busy = "busy"

// TenantAdvice is the hint for records that are refused while others succeed.
const TenantAdvice = "return Busy only for a limit that all records share; for that of one tenant, return RetryAfter"

// At returns an obstacle of a partition. An empty cause is derived from err.
func At(tp client.TopicPartition, since time.Time, cause string, err error) Obstacle {
	return Obstacle{Wait: client.Wait{Role: "consumer", Topic: tp.Topic, Partition: tp.Partition, Since: since,
		Cause: cause, Err: err}}
}

// Whole stands for the consumer as a whole in At.
var Whole = client.TopicPartition{Partition: -1}

// As returns the obstacle with a severity.
func (o Obstacle) As(s Severity) Obstacle {
	o.Severity = s
	return o
}

// Problem returns an obstacle for Health alone: no record waits for it, or the table has that wait already.
func Problem(s Severity, err error) Obstacle { return Obstacle{client.Wait{Err: err}, s} }
