// Package fresh allocates the buffers of responses. A fetch response cannot be reused, because the application may keep
// its records. So a fast consumer runs through much new memory, and zeroing it would be a tenth of its work.
//
// To skip the zeroing it writes to the memory of a string, which package unsafe does not allow. It is harmless while
// strings.Builder keeps its bytes on the heap and shares them with its string; a test checks that. With the build tag
// purego, the memory is zeroed.
package fresh
