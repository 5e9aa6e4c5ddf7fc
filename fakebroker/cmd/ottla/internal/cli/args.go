package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/when"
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
// topic. An unknown topic is an error, and the partitions of the others are still returned.
func (s *Session) ResolvePartitions(ctx context.Context, args []string) (list []admin.TopicPartition, err error) {
	parts := make([][]admin.TopicPartition, len(args))
	var whole []string
	for i, arg := range args {
		some, name, err := ParseTopicPartitions(arg)
		if err != nil {
			return nil, Usagef("--topic %s: %w", arg, err)
		}
		parts[i] = some
		if name != "" {
			whole = append(whole, name)
		}
	}
	topics, err := s.Topics(ctx, whole...)
	for _, t := range topics {
		i := slices.Index(args, t.Name)
		parts[i] = facts.Partitions(t)
	}
	return slices.Concat(parts...), err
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

// EachOneOf is OneOf for all values of a flag.
func EachOneOf[T ~string](flag string, words, list []string) (all []T, err error) {
	for _, word := range words {
		known, err := OneOf(flag, word, list)
		if err != nil {
			return nil, err
		}
		all = append(all, T(known))
	}
	return all, nil
}

// SplitPort splits HOST:PORT. The port is 0 if addr has another form.
func SplitPort(addr string) (host string, port int) {
	host, text, _ := net.SplitHostPort(addr)
	port, _ = strconv.Atoi(text)
	return host, port
}
