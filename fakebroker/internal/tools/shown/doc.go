// Package shown formats values for people, the same way in the command and in the console. It has only pure functions.
package shown
