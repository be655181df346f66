// Package filelock keeps two processes from writing the same backup or journal.
package filelock
