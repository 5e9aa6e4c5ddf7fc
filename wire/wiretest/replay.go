package wiretest

import (
	"encoding/binary"
	"sync"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Replay returns a script that plays back the responses that a Tap recorded. It matches requests by their bytes, except
// for the correlation id. If a request was recorded several times, its responses come in order, and the last one
// repeats. Requests that were not recorded are left to the peer.
func Replay(frames []TapFrame) Script {
	responses := exchanges(frames)
	var mu sync.Mutex
	return func(r *Request) message.Response {
		mu.Lock()
		defer mu.Unlock()
		key := withoutCorrelation(withoutSecret(true, r.Raw))
		recorded := responses[key]
		if len(recorded) == 0 {
			return nil
		}
		if len(recorded) > 1 {
			responses[key] = recorded[1:]
		}
		frame := binary.BigEndian.AppendUint32(nil, uint32(len(recorded[0])))
		frame = append(frame, recorded[0]...)
		binary.BigEndian.PutUint32(frame[4:], uint32(r.CorrelationID))
		return Bytes(frame)
	}
}

// exchanges maps each recorded request to its responses. It relies on brokers responding in order.
func exchanges(frames []TapFrame) map[string][][]byte {
	out := make(map[string][][]byte)
	waiting := make(map[int][]TapFrame)
	for _, f := range frames {
		switch {
		case (len(f.Frame) < 8 && f.Request) || len(f.Frame) < 4:
		case f.Request:
			waiting[f.Conn] = append(waiting[f.Conn], f)
		default:
			queue := waiting[f.Conn]
			for len(queue) > 0 { // skip requests without a response (acks=0)
				request := queue[0].Frame
				queue = queue[1:]
				if string(request[4:8]) == string(f.Frame[:4]) {
					key := withoutCorrelation(request)
					out[key] = append(out[key], f.Frame)
					break
				}
			}
			waiting[f.Conn] = queue
		}
	}
	return out
}

func withoutCorrelation(request []byte) string { return string(request[:4]) + string(request[8:]) }
