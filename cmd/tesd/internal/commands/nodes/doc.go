// Package nodes implements the commands that operate the nodes of a cluster: status, node, key and
// cert.
package nodes
