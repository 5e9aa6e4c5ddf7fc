// Package facts has the numbers that the command and the console both show: the offsets of partitions, lag and its
// causes, and configs with their sources. A number is right, or it is marked as unknown or as a lower bound.
package facts
