package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/when"
	"github.com/ottla-kafka/ottla/wire/acl"
)

func ParseOperations(names string) (all []acl.Operation, err error) {
	for name := range strings.SplitSeq(names, ",") {
		o, err := acl.ParseOperation(name)
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// ParseTopicPartitions parses NAME or NAME:P,P... It returns the name as whole for the first form, and list for the
// second.
func ParseTopicPartitions(arg string) (list []admin.TopicPartition, whole string, err error) {
	name, numbers, some := strings.Cut(arg, ":")
	if !some {
		return nil, name, nil
	}
	for n := range strings.SplitSeq(numbers, ",") {
		p, err := when.Int(n, 32)
		if err != nil || p < 0 {
			return nil, "", errors.New("expected NAME or NAME:P,P..., such as orders:0,3")
		}
		list = append(list, admin.TopicPartition{Topic: name, Partition: int32(p)})
	}
	return list, "", nil
}

// ResolvePartitions returns the partitions that the values of --topic name. A bare name means all partitions of the
// topic.
func (s *Session) ResolvePartitions(ctx context.Context, args []string) (list []admin.TopicPartition, err error) {
	for _, arg := range args {
		some, name, err := ParseTopicPartitions(arg)
		if err != nil {
			return nil, UsageError(fmt.Errorf("--topic %s: %w", arg, err))
		}
		if list = append(list, some...); name == "" {
			continue
		}
		topics, _ := s.Admin.DescribeTopics(ctx, name) // each row has its own error
		if err := s.TopicErrors(ctx, topics); err != nil {
			return nil, err
		}
		for _, p := range topics[0].Partitions {
			list = append(list, admin.TopicPartition{Topic: name, Partition: p.ID})
		}
	}
	return list, nil
}

// OneOf looks up word in list, ignoring case, and returns the list's spelling. flag is for the error.
func OneOf(flag, word string, list []string) (string, error) {
	for _, known := range list {
		if strings.EqualFold(word, known) {
			return known, nil
		}
	}
	return "", fmt.Errorf("%s %s: expected one of %s", flag, word, strings.Join(list, ", "))
}

// SplitPort splits HOST:PORT. The port is 0 if addr has another form.
func SplitPort(addr string) (host string, port int) {
	host, text, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(text)
	return host, port
}
