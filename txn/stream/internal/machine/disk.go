package machine

import (
	"bytes"
	"encoding/binary"
	"strings"

	"github.com/ottla-kafka/ottla/client"
)

// Copy is what a Disk has of one partition of a changelog. Only a copy that no State uses may be deleted.
type Copy struct {
	client.TopicPartition
	disk Disk
	from string // the keys below it are deleted
}

func prefixOnDisk(tp client.TopicPartition) string {
	return string(binary.BigEndian.AppendUint32([]byte(tp.Topic+"\x00"), uint32(tp.Partition)))
}

// CopyOn returns the copy of a partition, which may have no keys.
func CopyOn(disk Disk, tp client.TopicPartition) *Copy { return &Copy{tp, disk, prefixOnDisk(tp)} }

// CopiesOn returns the copies of a changelog that have keys.
func CopiesOn(disk Disk, changelog string) (list []*Copy, err error) {
	name := changelog + "\x00"
	for from := name; ; {
		var found *Copy
		err := disk.Scan([]byte(from), []byte(changelog+"\x01"), func(key, _ []byte) bool {
			if rest := key[len(name):]; len(rest) >= 4 {
				found = CopyOn(disk, client.TopicPartition{Topic: changelog, Partition: int32(binary.BigEndian.Uint32(rest))})
			}
			return found == nil
		})
		if found == nil || err != nil {
			return list, err
		}
		list = append(list, found)
		from = found.from + "\xff"
	}
}

// Stale is State.Stale for the copy of one of the layout's stores.
func (c *Copy) Stale(l *Layout, now int64) (why string, err error) {
	stored, err := c.disk.Get([]byte(prefixOnDisk(c.TopicPartition) + "p"))
	if stored == nil && err == nil {
		return "it was partly deleted", nil
	}
	e, ok := decodeExtent(stored)
	if !ok {
		e, ok = decodeExtent(bytes.TrimSuffix(stored, []byte(agedMark)))
	}
	if !ok { // a later release may have written it
		return "", err
	}
	return e.stale(l.Topics[c.Topic], now), nil
}

// deleteBatch is how many rows DeleteSome deletes.
const deleteBatch = 10_000

// DeleteSome deletes the next keys, and reports whether there were none. The position is the first key. So after a crash
// in between, nothing takes the rest for a whole copy.
func (c *Copy) DeleteSome() (done bool, err error) {
	batch := map[string][]byte{}
	err = c.disk.Scan([]byte(c.from), []byte(prefixOnDisk(c.TopicPartition)+"\xff"), func(key, _ []byte) bool {
		c.from = string(key)
		batch[c.from] = nil
		return len(batch) < deleteBatch
	})
	if len(batch) == 0 || err != nil {
		return true, err
	}
	return false, c.disk.Apply(batch)
}

// Applications may share a Disk, and the name of a changelog does not say whose it is: shop-eu-sums-changelog may be of
// shop or of shop-eu. So a Disk has a key for each store that an application has had there:
//
//	APP-tasks | a zero byte | the store's name

func (p *Plan) storeKey(name string) string { return p.TasksTopic() + "\x00" + name }

// StoresOn returns the stores that any version of the application has registered.
func (p *Plan) StoresOn(disk Disk) (names []string, err error) {
	err = disk.Scan([]byte(p.storeKey("")), []byte(p.storeKey("\xff")), func(key, _ []byte) bool {
		names = append(names, strings.TrimPrefix(string(key), p.storeKey("")))
		return true
	})
	return names, err
}

// RegisterStores notes that some stores are the application's.
func (p *Plan) RegisterStores(disk Disk, names []string) error {
	batch := map[string][]byte{}
	for _, name := range names {
		batch[p.storeKey(name)] = []byte{1}
	}
	return disk.Apply(batch)
}

// UnregisterStore forgets a store whose copies are deleted.
func (p *Plan) UnregisterStore(disk Disk, name string) error {
	return disk.Apply(map[string][]byte{p.storeKey(name): nil})
}
