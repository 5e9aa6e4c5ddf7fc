package serde

import (
	"flag"
	"testing"

	"github.com/ottla-kafka/ottla/client/seam/keypage"
)

var update = flag.Bool("update", false, "write KEYS.md")

func TestKeysPage(t *testing.T) { keypage.Test(t, *update, keys) }
