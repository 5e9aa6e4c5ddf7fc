package request

import "github.com/ottla-kafka/ottla/wire/message"

// Split sorts items by whether they may pass. Without refusals the items stay where they are.
func Split[T any](items []T, may func(*T) bool) (allowed, refused []T) {
	var results []bool
	n := 0
	for i := range items {
		v := may(&items[i])
		results = append(results, v)
		if !v {
			n++
		}
	}
	if n == 0 {
		return items, nil
	}
	allowed = make([]T, 0, len(items)-n)
	for i, v := range results {
		if v {
			allowed = append(allowed, items[i])
		} else {
			refused = append(refused, items[i])
		}
	}
	return allowed, refused
}

// rest hands on what is left of a request; with nothing left the answer is as empty as can be, but for what was refused.
func (r *Request) Continue(left, refused int, next func()) {
	if left == 0 && refused > 0 {
		r.Respond(message.NewResponse(r.Key))
		return
	}
	next()
}
