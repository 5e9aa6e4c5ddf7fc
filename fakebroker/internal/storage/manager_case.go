package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// errOtherCase rejects a new log whose name differs from an existing one only in case. On the usual disks of macOS and
// Windows, Orders-0 and orders-0 are the same directory.
var errOtherCase = errors.New("this disk ignores case in names: use another topic name")

// checkCase returns errOtherCase if a directory that exists is listed only in another case. It then holds the records
// of another topic, which must be neither opened nor set aside.
func checkCase(fs vfs.FS, dir string) error {
	infos, err := fs.List(vfs.Dir(dir))
	name := filepath.Base(dir)
	for _, info := range infos {
		if info.Name == name {
			return nil
		}
		if strings.EqualFold(info.Name, name) {
			err = fmt.Errorf("directory %s is in the way: %w", info.Name, errOtherCase)
		}
	}
	return err
}
