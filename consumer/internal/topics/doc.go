// Package topics has what a consumer asks the cluster about its topics: which ones exist and match a subscription, how
// old their partitions are, and where their logs begin and end. It knows nothing of records and groups' members.
//
// A Follower has one goroutine, and Origins one for each lookup. All types are safe for concurrent use.
package topics

import "github.com/ottla-kafka/ottla/client"

type topicPartition = client.TopicPartition
