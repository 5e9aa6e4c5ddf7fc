package request

import "github.com/ottla-kafka/ottla/wire/message"

// Split divides items into those that may accepts and the rest. If it accepts all, items itself is returned.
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

// Continue calls next unless all items of the request were rejected. In that case it sends an empty response, to which
// the Amend functions add the errors.
func (r *Request) Continue(left, refused int, next func()) {
	if left == 0 && refused > 0 {
		r.Respond(message.NewResponse(r.Key))
		return
	}
	next()
}
