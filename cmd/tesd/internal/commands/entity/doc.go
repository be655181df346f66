// Package entity implements the commands that read and edit entities: create, get, list, put,
// label, rename and delete.
package entity
