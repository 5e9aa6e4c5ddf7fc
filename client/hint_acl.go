package client

import (
	"errors"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A lookup needs only Describe. A program that is granted only that fails at its next request, so these name the rest.
const (
	topicACLHint = "the principal needs Read on the topic to consume, Write on the topic to produce, or Describe to look at it"
	groupACLHint = "the principal needs Read on the group to consume, or Describe to look at it"
)

// aclHint names the ACL that a denied request needs, which brokers do not report. It covers the requests that several
// packages send, and is empty for other errors.
func (e *OpError) aclHint() string {
	if _, nested := errors.AsType[*OpError](e.Err); nested { // the inner request is the denied one
		return ""
	}
	lookup := e.Op == "Metadata" || e.Op == "ListOffsets" || e.Op == "OffsetFetch"
	code, _ := errors.AsType[errcode.Code](e.Err)
	switch {
	case lookup && code == errcode.TopicAuthorizationFailed:
		return topicACLHint
	case lookup && code == errcode.GroupAuthorizationFailed:
		return groupACLHint
	case e.Op == "OffsetCommit" && code == errcode.TopicAuthorizationFailed:
		return "the principal needs Read on the topic"
	case e.Op == "OffsetCommit" && code == errcode.GroupAuthorizationFailed:
		return "the principal needs Read on the group"
	}
	return ""
}
