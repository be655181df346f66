package fsm

// HasKey reports whether a result or a reservation of a registry is stored under an idempotency key. Unlike [View.Repeats], it
// does not need the request. It is slow, because it reads all keys and the registry's reservations.
func (v View) HasKey(registryID, key string) bool {
	return v.findKey(registryID, key, func(*savedResult) bool { return true })
}

// KeySucceeded is like [View.HasKey], but reports false if the stored result is a refusal.
func (v View) KeySucceeded(registryID, key string) bool {
	return v.findKey(registryID, key, func(saved *savedResult) bool { return !saved.refused() })
}

// findKey reports whether a key has a reservation, or a result that matches.
func (v View) findKey(registryID, key string, matches func(*savedResult) bool) bool {
	r, ok := v.s.registries.Get(registryID)
	if !ok {
		return false
	}
	plain, scoped := nameOfKey(key), scopedNameOfKey(&Command{Registry: registryID, Key: key})
	for n := v.s.keys.Oldest(); n < v.s.keys.End(); n++ {
		k := v.s.keys.At(n)
		if name := keyName(k.Name); name == scoped || name == plain && k.Registry == r.ordinal {
			return matches(k.Saved)
		}
	}
	if r.holds == nil {
		return false
	}
	for _, reservation := range r.holds.reservations.Scan {
		if reservation.key == plain || reservation.key == scoped {
			return true
		}
	}
	return false
}
