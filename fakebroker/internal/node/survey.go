package node

import (
	"errors"
	"fmt"
	"os"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// MostBrokers is the largest number of brokers that can share one data directory.
const MostBrokers = 100

// DirOf returns the subdirectory of one broker in the data directory of a whole cluster.
func DirOf(dir string, id int32) string { return vfs.Join(dir, fmt.Sprintf("broker-%d", id)) }

// Survey checks that a cluster of this size can start in a directory. It returns the cluster id of the data, or "" if
// there is no data. The first brokers are controllers too.
//
// An empty subdirectory stands for a new disk. A majority of the controllers must have their data, because a minority
// may lack the newest metadata.
func Survey(dir string, brokers, controllers int32) (clusterID string, err error) {
	var last, missing, informed int32
	for id := int32(1); id <= MostBrokers; id++ {
		if _, err := os.Stat(DirOf(dir, id)); errors.Is(err, os.ErrNotExist) {
			if missing == 0 && id <= brokers {
				missing = id
			}
			continue
		}
		p, err := storage.ReadMetaProperties(vfs.OSFS{}, DirOf(dir, id))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return "", fmt.Errorf("data of broker %d: %w", id, err)
		}
		last, clusterID = id, p.ClusterID
		if id <= controllers {
			informed++
		}
	}
	switch {
	case last == 0:
	case last > brokers:
		return "", fmt.Errorf("the directory %s has the data of %d brokers, not of %d: start as many, or use another directory", dir, last, brokers)
	case informed <= controllers/2:
		return "", fmt.Errorf("the directory %s has the data of %d of the %d controllers, and a start could lose all topics: "+
			"start as many brokers as before, restore their directories, or use another directory",
			dir, informed, controllers)
	case missing != 0:
		return "", fmt.Errorf("the directory %s has no data of broker %d: start as many brokers as before, or use another directory; "+
			"if its data is lost, make the empty directory %s, and it copies from the others", dir, missing, DirOf(dir, missing))
	}
	return clusterID, nil
}
