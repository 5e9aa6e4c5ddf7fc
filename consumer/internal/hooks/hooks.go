// Package hooks lets consumer/seam call unexported code of package consumer, which sets these variables in init. That
// keeps what only package txn needs out of the consumer's API. Only those two packages import it.
package hooks

import (
	"context"

	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

// Intake implements seam.IntakeOf. c is a *consumer.Consumer, and the result a seam.Intake.
var Intake func(c any) (any, error)

// AwaitCommits implements seam.AwaitCommits.
var AwaitCommits func(ctx context.Context, intake any) error

// TopicID implements seam.TopicIDOf. r is a *consumer.Record.
var TopicID func(r any) wire.UUID

// Attach implements seam.Retrier.Attach. c is a *consumer.Consumer, and r a *retrier.Retrier.
var Attach func(c, r any, deadLetter string) (detach func())

// Letter implements seam.DeadLetter. r is a *consumer.Record.
var Letter func(r any, topic, group string, attempts int, cause error) producer.Record

// Rest implements seam.Rest. c is a *consumer.Consumer.
var Rest func(c any) error

// Keys is the consumer's table of properties, a seam.Table of consumer.Config. MemberConfig returns what a
// *consumer.Config tells its group member. They are for the consumer's tests, which are all external: one internal test
// would make Go compile the package twice.
var (
	Keys         any
	MemberConfig func(cfg any) groupmember.Config
)
