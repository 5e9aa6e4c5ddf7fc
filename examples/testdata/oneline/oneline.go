// Package oneline only names the type Cluster, as every test with a broker does.
package oneline

import "github.com/ottla-kafka/ottla/fakebroker"

var Cluster *fakebroker.Cluster
