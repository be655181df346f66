// Package ledger implements the commands versions and dependents. They search the ledger, which
// lists every version that a registry has handed out.
package ledger
