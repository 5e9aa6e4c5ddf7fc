//go:build !side

package service

import "github.com/ottla-kafka/ottla/producer"

func init() { objectStorage = producer.ObjectStorage() }
