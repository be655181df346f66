// Package tree provides the ordered map of the state machine: a B-tree that is copied in constant time.
package tree

import (
	"cmp"

	"github.com/tidwall/btree"
)

// A Map is an ordered map. A copy shares all nodes with the original, and a write copies only the path that it changes.
// The methods that take a function call it for each item, until it returns false.
//
// Map is an interface to shorten builds. The compiler instantiates the methods of a generic struct again in each package
// that can reach its type, which would be every package that imports the state machine.
type Map[K cmp.Ordered, V any] interface {
	Copy() Map[K, V]
	Len() int

	Get(K) (value V, found bool)
	Set(K, V) (previous V, replaced bool)
	Delete(K) (previous V, deleted bool)
	PopMin() (key K, value V, deleted bool)

	Min() (key K, value V, found bool)
	Max() (key K, value V, found bool)
	Floor(K) (key K, value V, found bool)   // the last item whose key is not above the argument
	Ceiling(K) (key K, value V, found bool) // the first item whose key is not below it

	Keys() []K
	Values() []V
	Scan(func(K, V) bool)
	Ascend(from K, visit func(K, V) bool)
}

func New[K cmp.Ordered, V any]() Map[K, V] { return NewWithDegree[K, V](0) }

// NewWithDegree returns an empty map whose nodes have up to twice degree children; 0 selects the default. With a lower
// degree, the first write after a copy is cheaper. Inlining it would expose the struct to its callers; see [Map].
//
//go:noinline
func NewWithDegree[K cmp.Ordered, V any](degree int) Map[K, V] {
	return bTree[K, V]{btree.NewMap[K, V](degree)}
}

type bTree[K cmp.Ordered, V any] struct{ *btree.Map[K, V] }

func (t bTree[K, V]) Copy() Map[K, V] { return bTree[K, V]{t.Map.Copy()} }

func (t bTree[K, V]) Floor(limit K) (key K, value V, found bool) {
	t.Descend(limit, func(k K, v V) bool {
		key, value, found = k, v, true
		return false
	})
	return key, value, found
}

func (t bTree[K, V]) Ceiling(limit K) (key K, value V, found bool) {
	t.Ascend(limit, func(k K, v V) bool {
		key, value, found = k, v, true
		return false
	})
	return key, value, found
}
