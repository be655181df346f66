// Package access implements the commands that manage who may call a cluster: login, logout, token,
// trust and audit.
package access
