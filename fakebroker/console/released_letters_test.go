package console

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/producer"
)

// All stored dead letters come from offset 2 of jobs-1.
func TestReleasedDeadLettersGoBack(t *testing.T) {
	files, err := filepath.Glob("../testdata/released/*/dead-letters.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var letters []struct {
			Key, Value string
			Headers    [][2]string
		}
		require.NoError(t, json.Unmarshal(text, &letters))
		require.NotEmpty(t, letters, file)
		for _, l := range letters {
			letter := consumer.Record{Key: []byte(l.Key), Value: []byte(l.Value)}
			want := producer.Record{Topic: "jobs", Key: letter.Key, Value: letter.Value, Headers: producer.Headers{}}
			for _, h := range l.Headers {
				header := producer.Header{Key: h[0], Value: []byte(h[1])}
				if letter.Headers = append(letter.Headers, header); !strings.HasPrefix(header.Key, "__dlq.errors.") {
					want.Headers = append(want.Headers, header)
				}
			}
			back, offset := records.Redrive(letter)
			require.Equal(t, want.To(1), back, file)
			require.EqualValues(t, 2, offset, file)
		}
	}
}
