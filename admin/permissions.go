package admin

import (
	"strings"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// guarded are the kinds of resources, by the code with which a broker refuses them.
var guarded = map[errcode.Code]string{
	errcode.TopicAuthorizationFailed:           "topic",
	errcode.GroupAuthorizationFailed:           "group",
	errcode.TransactionalIdAuthorizationFailed: "transactional id",
	errcode.ClusterAuthorizationFailed:         "cluster",
}

// permissions say what an operation needs. The first row counts whose words begin the error's text, and whose resource is empty or
// the one that was refused.
var permissions = []struct{ words, resource, needs string }{
	{"create topic", "", "Create"},
	{"create partitions", "", "Alter"},
	{"describe configs", "", "DescribeConfigs"},
	{"describe quotas", "", "DescribeConfigs"},
	{"alter configs", "", "AlterConfigs"},
	{"alter quotas", "", "AlterConfigs"},
	{"describe producers", "", "Read"},
	{"describe", "", "Describe"},
	{"list", "", "Describe"},
	{"", "cluster", "Alter"},
	{"delete offset", "topic", "Read"},
	{"delete", "", "Delete"},
	{"fence", "", "Write"},
	{"", "group", "Read"},
	{"alter offset", "topic", "Read"},
}

// permissionHint names the ACL that a refused operation needs. Brokers only say that it was refused. It is empty for other errors.
func (e *Error) permissionHint() string {
	resource, ok := guarded[e.Code]
	if !ok {
		return ""
	}
	for _, p := range permissions {
		if strings.HasPrefix(e.Op+" "+e.What, p.words) && (p.resource == "" || p.resource == resource) {
			return "; hint: the principal needs " + p.needs + " on the " + resource
		}
	}
	return ""
}
