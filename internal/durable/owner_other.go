//go:build !unix

package durable

import "io/fs"

// ownerOf returns ids that nobody has, because the owner is unknown. So no link is followed.
func ownerOf(fs.FileInfo) (user, group int) { return -2, -2 }
