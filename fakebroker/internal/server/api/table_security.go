package api

import "github.com/ottla-kafka/ottla/wire"

// securityHandlers are the APIs about who may come and do what, and how much of it.
var securityHandlers = map[wire.Key]handler{
	wire.KeyDescribeAcls:                 either(handleDescribeAcls),
	wire.KeyCreateAcls:                   either(handleCreateAcls),
	wire.KeyDeleteAcls:                   either(handleDeleteAcls),
	wire.KeyDescribeUserScramCredentials: either(handleDescribeUserScramCredentials),
	wire.KeyAlterUserScramCredentials:    either(handleByController),
	wire.KeyDescribeClientQuotas:         either(handleDescribeClientQuotas),
	wire.KeyAlterClientQuotas:            either(handleByController),
	wire.KeyCreateDelegationToken:        either(handleCreateDelegationToken),
	wire.KeyRenewDelegationToken:         either(handleRenewDelegationToken),
	wire.KeyExpireDelegationToken:        either(handleExpireDelegationToken),
	wire.KeyDescribeDelegationToken:      either(handleDescribeDelegationToken),
}
