package fakebroker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Vulnerabilities of other brokers and clients, with the tests against them. Tests without a package are in this one.
//
//	CVE-2022-34917                   memory before the login              TestMemoryUnderAttack, TestFramesBeforeAuthenticationAreSmall
//	CVE-2024-56128                   SCRAM nonce that is not compared     internal/scram: TestTheWholeNonceIsCompared
//	CVE-2021-38153                   time tells which users exist         TestOnlyAuthenticationBeforeAuthentication, TestUnknownUsersLookLikeKnownOnes
//	CVE-2017-12610                   login of one user as another         TestOnlyAuthenticationBeforeAuthentication, internal/scram: TestLoginsEndAsAtApacheKafka
//	CVE-2018-1288                    a client that says it is a replica   TestAClientIsNoReplica
//	CVE-2018-17196                   transactional records without an id  TestTransactionalRecordsNeedTheirID
//	CVE-2024-27309                   ACLs that are not loaded yet         internal/authorizer: TestNobodyMayBeforeTheMetadataIsLoaded
//	CVE-2023-25194, 2025-27818/9     login modules by name                client: TestLoginModulesAreNoCode
//	CVE-2024-31141                   values fetched by config providers   client: TestPropertiesFetchNothing
//	CVE-2025-27817                   files sent as tokens                 client: TestAFileThatIsNoTokenIsNotSent; redirects: client/sasl/oidc
//	CVE-2026-35554                   buffers reused while they are sent   producer: TestExpiryDuringASlowWriteKeepsTheBuffer
//	CVE-2026-44302                   decompression without an end         wire/compress: FuzzDecompressSnappy, TestCutStreamsAreRefused
//	a broker that asks for less      PLAIN instead of SCRAM               client: TestNoOtherMechanismThanTheChosenOne

// authenticated is a raw client that has logged in as alice.
func authenticated(t *testing.T, k *fakebroker.Cluster) *rawClient {
	c := connect(t, k)
	call[*message.SaslHandshakeResponse](c, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
	require.Zero(t, call[*message.SaslAuthenticateResponse](c, 2, &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00alice\x00secret")}).ErrorCode)
	return c
}

func TestAClientIsNoReplica(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.User("alice", "secret"), fakebroker.ACLs(acl.Allow("User:alice", acl.Topic("orders"), acl.Read)))
	c := authenticated(t, k)
	req := fetchRequest("orders", 0, 0)
	require.Zero(t, call[*message.FetchResponse](c, 12, req).Responses[0].Partitions[0].ErrorCode)
	req.ReplicaId = 2
	require.EqualValues(t, errcode.TopicAuthorizationFailed, call[*message.FetchResponse](c, 12, req).Responses[0].Partitions[0].ErrorCode)
}

func TestTransactionalRecordsNeedTheirID(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.User("alice", "secret"), fakebroker.ACLs(acl.Allow("User:alice", acl.Topic("orders"), acl.Write)))
	c := authenticated(t, k)
	b := record.NewBuilder(nil)
	b.Append(0, nil, []byte("book"), nil)
	records := b.Seal(record.Stamp{ProducerID: 1, BaseSequence: 0, Transactional: true})
	for _, id := range []*string{nil, new("someone-elses")} {
		req := produceRequest("orders", 0, -1, records)
		req.TransactionalId = id
		resp := call[*message.ProduceResponse](c, 9, req)
		require.EqualValues(t, errcode.TransactionalIdAuthorizationFailed, resp.Responses[0].PartitionResponses[0].ErrorCode)
	}
	rows, err := k.Records("orders", 0, 0)
	require.NoError(t, err)
	require.Empty(t, rows)
}
