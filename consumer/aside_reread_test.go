package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestTheLogSaysThatNewRecordsWaitWhileAListIsReadAgain(t *testing.T) {
	for name, isBack := range map[string]bool{"the key is still down": false, "the key is back": true} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.load(workload{topic: "orders", records: 1000, size: kB})
				read := func(fails bool) (*service, *consumer.Consumer) {
					s := fl.service(0)
					c := s.consumer([]string{"orders"}, consumer.MaxBytes(16<<10), consumer.MaxPartitionBytes(16<<10))
					running(t, c, func(_ context.Context, r consumer.Record) error {
						if r.Offset == 3 && fails {
							return errWrite
						}
						return nil
					}, consumer.SetAside(1<<20), consumer.Attempts(1000))
					return s, c
				}
				_, former := read(true)
				time.Sleep(10 * time.Second)
				require.NoError(t, former.Close())

				fl.link(time.Millisecond, 10*kB)
				s, _ := read(!isBack)
				time.Sleep(time.Minute)
				assert.NotEmpty(t, s.warnings.Lines("work waits", "new records wait until"), s.warnings.String())
				assert.Empty(t, s.warnings.Lines("other keys go on"))

				time.Sleep(3 * time.Minute)
				s.warnings.Reset()
				time.Sleep(2 * time.Minute)
				assert.Empty(t, s.warnings.Lines("new records wait"))
				assert.Equal(t, isBack, len(s.warnings.Lines("other keys go on")) == 0)
			})
		})
	}
}
