package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/text"
)

// unknownName is the error for a name that does not exist. It may suggest a similar name and a next step.
type unknownName struct {
	message string
	err     error
}

// NotFound reports that there is no such name. It suggests the closest of the existing ones, and adds advice.
func NotFound(kind, name string, existing []string, advice string, cause error) error {
	message := fmt.Sprintf("%s '%s' does not exist", kind, text.Escape(name))
	if suggestion := Nearest(name, existing); suggestion != "" {
		message += fmt.Sprintf("; did you mean '%s'?", text.Escape(suggestion))
	}
	if advice != "" {
		message += "\nottla: " + advice
	}
	return &unknownName{message, cause}
}

func (e *unknownName) Error() string { return e.message }

func (e *unknownName) Unwrap() error { return e.err }

// TopicNames lists the topics. The result is never nil.
func TopicNames(ctx context.Context, adm *admin.Admin) ([]string, error) {
	rows, err := adm.ListTopics(ctx)
	names := []string{}
	for _, t := range rows {
		names = append(names, t.Name)
	}
	return names, err
}

// GroupNames lists the groups of all types. The result is never nil.
func GroupNames(ctx context.Context, adm *admin.Admin) ([]string, error) {
	rows, err := adm.ListGroups(ctx, admin.GroupFilter{})
	names := []string{}
	for _, g := range rows {
		names = append(names, g.ID)
	}
	return names, err
}

// ConfigNames lists the configs of a resource.
func ConfigNames(r admin.ResourceConfigs) (names []string) {
	for _, e := range r.Entries {
		names = append(names, e.Name)
	}
	return names
}

// TopicError replaces UNKNOWN_TOPIC_OR_PARTITION by an error that suggests a similar topic. Other errors stay.
func (s *Session) TopicError(ctx context.Context, topic string, err error) error {
	if !errors.Is(err, errcode.UnknownTopicOrPartition) {
		return err
	}
	if s.topicNames == nil {
		s.topicNames, _ = TopicNames(ctx, s.Admin)
	}
	if slices.Contains(s.topicNames, topic) {
		return err // the topic exists, so the partition is missing
	}
	return NotFound("topic", topic, s.topicNames, fmt.Sprintf("create it with 'ottla topics create %s', or see 'ottla topics list'", topic), err)
}

// Topics describes topics. It applies TopicError to the rows that have an error, and joins the results.
func (s *Session) Topics(ctx context.Context, names ...string) ([]admin.Topic, error) {
	rows, _ := s.Admin.DescribeTopics(ctx, names...) // each row has its own error
	var errs []error
	for _, t := range rows {
		if t.Err != nil {
			errs = append(errs, s.TopicError(ctx, t.Name, t.Err))
		}
	}
	return rows, JoinErrors(errs)
}

// GroupError replaces GROUP_ID_NOT_FOUND by an error that suggests a similar group. Other errors stay.
func (s *Session) GroupError(ctx context.Context, group string, err error) error {
	if !errors.Is(err, errcode.GroupIdNotFound) {
		return err
	}
	if s.groupNames == nil {
		s.groupNames, _ = GroupNames(ctx, s.Admin)
	}
	return NotFound("group", group, s.groupNames, "see 'ottla groups list'", err)
}

// Nearest returns the name with the smallest edit distance, or "" if more than about a third of the letters differ.
func Nearest(name string, names []string) string {
	best, distance := "", len(name)/3+2
	for _, n := range names {
		if d := config.Distance(strings.ToLower(name), strings.ToLower(n), distance); d < distance {
			best, distance = n, d
		}
	}
	return best
}

// BrokerError returns an error if the cluster has no broker with the id of --broker-id.
func (s *Session) BrokerError(ctx context.Context, id int32) error {
	cluster, err := s.Admin.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	var ids []string
	for _, b := range cluster.Brokers {
		if b.ID == id {
			return nil
		}
		ids = append(ids, fmt.Sprint(b.ID))
	}
	return fmt.Errorf("--broker-id %d: no such broker, the cluster has %s", id, strings.Join(ids, ", "))
}
