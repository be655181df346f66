// Package web embeds the web page that every node serves. The files need no build step.
package web

import "embed"

// Files holds index.html and its assets.
//
//go:embed *.html *.css *.js
var Files embed.FS
