package admin

import (
	"strings"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// deniedResources maps each authorization error to its type of resource.
var deniedResources = map[errcode.Code]string{
	errcode.TopicAuthorizationFailed:           "topic",
	errcode.GroupAuthorizationFailed:           "group",
	errcode.TransactionalIdAuthorizationFailed: "transactional id",
	errcode.ClusterAuthorizationFailed:         "cluster",
}

// permissions lists the ACL operation that each call needs. The first row wins whose words are a prefix of the error's
// text, and whose resource is empty or the denied one.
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

// permissionHint names the ACL that a denied operation needs, which brokers do not report. It is empty for other
// errors.
func (e *Error) permissionHint() string {
	resource, ok := deniedResources[e.Code]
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
