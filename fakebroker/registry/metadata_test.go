package registry_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

func TestTheRegistryNamesItsClusterAndVersion(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t, fakebroker.ClusterID("MkU3OEVBNTcwNTJENDM2Qg")))
	_, response := call(r, "GET", "/v1/metadata/id", "")
	require.JSONEq(t, `{"id":"","scope":{"path":[],"clusters":
		{"kafka-cluster":"MkU3OEVBNTcwNTJENDM2Qg","schema-registry-cluster":"schema-registry"}}}`, response)
	_, response = call(r, "GET", "/v1/metadata/version", "")
	require.JSONEq(t, `{"version":"`+client.SoftwareVersion+`","commitId":"unknown"}`, response)
}
