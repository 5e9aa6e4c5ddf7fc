//go:build !before_v0.3.0

package service

import (
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn"
)

func init() {
	deadLettersPerMinute = consumer.DeadLettersPerMinute
	pipeDeadLettersPerMinute = txn.DeadLettersPerMinute
}
