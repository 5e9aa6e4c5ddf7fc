package registry

import "github.com/ottla-kafka/ottla/client"

// clusterIDs names the Kafka cluster and the registry. Tools use it to check that a registry belongs to their cluster.
func (r *Registry) clusterIDs(*query) (any, error) {
	return map[string]any{"id": "", "scope": map[string]any{"path": []string{}, "clusters": map[string]string{
		"kafka-cluster":           r.client.Topology().ClusterID,
		"schema-registry-cluster": "schema-registry", // Confluent's default
	}}}, nil
}

// serverVersion responds with Ottla's own version.
func serverVersion(*query) (any, error) {
	return map[string]string{"version": client.SoftwareVersion, "commitId": "unknown"}, nil
}
