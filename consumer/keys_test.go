package consumer_test

import (
	"os"
	"testing"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/keypage"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
)

func keyTable() seam.Table[consumer.Config] {
	return hooks.ForTests.Keys().(seam.Table[consumer.Config])
}

func TestKeysPage(t *testing.T) { keypage.Test(t, os.Getenv("OTTLA_UPDATE") != "", keyTable()) }
