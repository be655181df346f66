// Package reservation implements the commands that allocate a version before it is published:
// reserve, commit, abandon, reservations and release. [RunJob] runs the user's command inside a
// reservation, also for "tesd publish".
package reservation
