package api

import "github.com/ottla-kafka/ottla/wire"

// securityHandlers are the APIs for ACLs, SCRAM credentials, quotas and delegation tokens.
var securityHandlers = map[wire.Key]handler{
	wire.KeyDescribeAcls:                 onBroker(handleDescribeAcls),
	wire.KeyCreateAcls:                   onBroker(handleCreateAcls),
	wire.KeyDeleteAcls:                   onBroker(handleDeleteAcls),
	wire.KeyDescribeUserScramCredentials: onBroker(handleDescribeUserScramCredentials),
	wire.KeyAlterUserScramCredentials:    onBroker(handleByController),
	wire.KeyDescribeClientQuotas:         onBroker(handleDescribeClientQuotas),
	wire.KeyAlterClientQuotas:            onBroker(handleByController),
	wire.KeyCreateDelegationToken:        onBroker(handleCreateDelegationToken),
	wire.KeyRenewDelegationToken:         onBroker(handleRenewDelegationToken),
	wire.KeyExpireDelegationToken:        onBroker(handleExpireDelegationToken),
	wire.KeyDescribeDelegationToken:      onBroker(handleDescribeDelegationToken),
}
