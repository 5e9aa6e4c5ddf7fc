package producer

import (
	"os"
	"testing"

	"github.com/ottla-kafka/ottla/client/seam/keypage"
)

func TestKeysPage(t *testing.T) { keypage.Test(t, os.Getenv("OTTLA_UPDATE") != "", keys) }
