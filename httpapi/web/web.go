// Package web embeds the web page that every node serves. The files need no build step.
//
//	app.js     routes, and draws what surrounds a view
//	views      one custom element for each route
//	parts      what several views draw, and the base class of views
//	data       requests, and the page's copy of the registry
//	libraries  unchanged copies of other projects' bundles
package web

import "embed"

// Files holds index.html and its assets.
//
//go:embed *.html *.css *.js */*.js
var Files embed.FS
