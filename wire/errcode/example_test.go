package errcode_test

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

func ExampleCode() {
	err := fmt.Errorf("topic orders: %w", errcode.FromCode(36).Err())
	fmt.Println(err)
	fmt.Println(errors.Is(err, errcode.TopicAlreadyExists), errcode.FromCode(6).Retriable(), errcode.FromCode(0).Err())
	// Output:
	// topic orders: TOPIC_ALREADY_EXISTS (36): the topic exists already
	// true true <nil>
}
