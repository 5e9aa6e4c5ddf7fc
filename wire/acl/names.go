package acl

import (
	"fmt"
	"strings"
)

// Operation is what a principal wants to do. The numbers are those of the protocol.
type Operation int8

// The operations. AnyOperation is for filters only.
const (
	AnyOperation    Operation = 1
	All             Operation = 2 // every operation
	Read            Operation = 3
	Write           Operation = 4
	Create          Operation = 5
	Delete          Operation = 6
	Alter           Operation = 7
	Describe        Operation = 8
	ClusterAction   Operation = 9 // requests between brokers
	DescribeConfigs Operation = 10
	AlterConfigs    Operation = 11
	IdempotentWrite Operation = 12
	CreateTokens    Operation = 13
	DescribeTokens  Operation = 14
	TwoPhaseCommit  Operation = 15
)

// ResourceType is the kind of a resource. The numbers are those of the protocol.
type ResourceType int8

// The types of resources. AnyType is for filters only.
const (
	AnyType             ResourceType = 1
	TopicType           ResourceType = 2
	GroupType           ResourceType = 3
	ClusterType         ResourceType = 4
	TransactionalIDType ResourceType = 5
	DelegationTokenType ResourceType = 6
	UserType            ResourceType = 7
)

// Pattern says how the name in a rule is compared with the name of a resource.
type Pattern int8

// The patterns. AnyPattern and Match are for filters only.
const (
	AnyPattern Pattern = 1
	Match      Pattern = 2 // all rules that apply to the name, whatever their pattern
	Literal    Pattern = 3 // the same name; "*" is every name
	Prefixed   Pattern = 4 // names with this prefix
)

// Permission says whether a rule allows or denies.
type Permission int8

// The permissions. AnyPermission is for filters only.
const (
	AnyPermission Permission = 1
	Denied        Permission = 2
	Allowed       Permission = 3
)

// Apache Kafka's names, indexed by code. Code 0 stands for a value that a peer does not know.
var (
	operationNames = []string{"UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
		"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"}
	typeNames       = []string{"UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
	patternNames    = []string{"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"}
	permissionNames = []string{"UNKNOWN", "ANY", "DENY", "ALLOW"}
)

func nameOf(names []string, code int8) string {
	if code >= 0 && int(code) < len(names) {
		return names[code]
	}
	return fmt.Sprintf("UNKNOWN(%d)", code)
}

// String returns Apache Kafka's name, such as DESCRIBE_CONFIGS.
func (o Operation) String() string { return nameOf(operationNames, int8(o)) }

// String returns Apache Kafka's name, such as TRANSACTIONAL_ID.
func (t ResourceType) String() string { return nameOf(typeNames, int8(t)) }

// String returns Apache Kafka's name, such as PREFIXED.
func (p Pattern) String() string { return nameOf(patternNames, int8(p)) }

// String returns ALLOW or DENY, or ANY for a filter.
func (p Permission) String() string { return nameOf(permissionNames, int8(p)) }

// ParseOperation returns the operation of a name. Capitals, '_' and '-' do not matter: describe-configs, DescribeConfigs.
func ParseOperation(name string) (Operation, error) {
	code, err := parse("operation", operationNames, name)
	return Operation(code), err
}

// ParseResourceType returns the type of a name. Capitals, '_' and '-' do not matter.
func ParseResourceType(name string) (ResourceType, error) {
	code, err := parse("resource type", typeNames, name)
	return ResourceType(code), err
}

var withoutHyphens = strings.NewReplacer("_", "", "-", "")

func parse(what string, names []string, name string) (int, error) {
	short := withoutHyphens.Replace(name)
	for code, n := range names {
		if code > 0 && strings.EqualFold(withoutHyphens.Replace(n), short) {
			return code, nil
		}
	}
	return 0, fmt.Errorf("%q is no %s of Kafka; there are %s", name, what, strings.ToLower(strings.Join(names[2:], ", ")))
}

// Operations returns the operations that Apache Kafka checks for a type of resource, besides All, in the order of their
// codes.
func (t ResourceType) Operations() []Operation {
	switch t {
	case TopicType:
		return []Operation{Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs}
	case GroupType:
		return []Operation{Read, Delete, Describe, DescribeConfigs, AlterConfigs}
	case ClusterType:
		return []Operation{Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite}
	case TransactionalIDType:
		return []Operation{Write, Describe, TwoPhaseCommit}
	case DelegationTokenType:
		return []Operation{Describe}
	case UserType:
		return []Operation{CreateTokens, DescribeTokens}
	}
	return nil
}

// Includes reports whether a rule that allows o also allows other.
func (o Operation) Includes(other Operation) bool {
	switch {
	case o == other || o == All:
		return true
	case other == Describe:
		return o == Read || o == Write || o == Delete || o == Alter
	case other == DescribeConfigs:
		return o == AlterConfigs
	}
	return false
}
