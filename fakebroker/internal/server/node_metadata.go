package server

import (
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire"
)

// Image returns the newest metadata image that was applied here. It is immutable.
func (b *base) Image() *image.Image { return b.image.Load() }

// Config returns the configs in effect: server properties under the dynamic ones of the image. It is immutable.
func (b *base) Config() *config.Layers { return b.config.Load() }

func (b *Broker) nodeName() string { return strconv.Itoa(int(b.opts.NodeID)) }

func (b *Broker) millis(name string) time.Duration {
	return time.Duration(b.Config().Int(name)) * time.Millisecond
}

// topicNamed is the name of a topic that a request names, or has the id of. For an id that does not exist nobody is asked: the
// client hears that it is unknown, and learns nothing.
func (b *base) topicNamed(byID bool, name string, id wire.UUID) (string, bool) {
	if !byID {
		return name, true
	}
	if t := b.Image().TopicByID(id); t != nil {
		return t.Name, true
	}
	return "", false
}

// tokenKey is the key of delegation tokens; without it there are none.
func (b *base) tokenKey() string { return b.Config().String("delegation.token.secret.key") }

// verifiesTransactions says whether leaders ask before they append the first batch of a transaction. It may change at any
// time. Where they have to add the partition they ask anyway.
func (b *Broker) verifiesTransactions() bool {
	return b.Config().Bool("transaction.partition.verification.enable")
}

func leaderOf(img *image.Image, p transaction.TopicPartition) (leader int32, exists bool) {
	if t := img.Topic(p.Topic); t != nil {
		if part := t.Partition(p.Partition); part != nil {
			return part.Leader, true
		}
	}
	return image.NoLeader, false
}
