package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// CheckUntrimmedLogDirs refuses log dirs whose data would be lost from view by Normalize. Earlier releases did not trim
// the value, so their directory may have a name that ends with a blank.
func CheckUntrimmedLogDirs(properties map[string]string) error {
	formatted := func(dir string) bool {
		_, single := os.Stat(filepath.Join(dir, "meta.properties"))
		_, several := os.Stat(filepath.Join(dir, "broker-1", "meta.properties"))
		return single == nil || several == nil
	}
	for _, key := range []string{"log.dirs", "log.dir"} {
		for _, dir := range SplitList(properties[key]) {
			if trimmed := strings.TrimFunc(dir, javaSpace); trimmed != dir && formatted(dir) && !formatted(trimmed) {
				return fmt.Errorf("%s means %q, but the data is in %q: rename that directory", key, trimmed, dir)
			}
		}
	}
	return nil
}
