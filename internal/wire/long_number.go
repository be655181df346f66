package wire

import "hash/crc32"

// A cluster that 0.12.0 has restored gives the numbers of lost reservations to new ones. For a day,
// that release issues long numbers to tell the two apart, and jobs may still hold one. It is a 1, nine
// digits for the number, and six from the reservation's id: 1000000014578907 for reservation 14.
// Long numbers keep their order, and stay below 2^53, so every reader of JSON keeps them exact.
const (
	firstLongNumber = 1e15
	idDigits        = 1e6
)

// LongNumber returns the long number of the reservation with a short number and an id.
func LongNumber(short uint64, id string) uint64 {
	return firstLongNumber + short*idDigits + uint64(crc32.ChecksumIEEE([]byte(id))%idDigits)
}

// ShortNumber returns the revision that made a reservation, given either of its numbers.
func ShortNumber(number uint64) uint64 {
	if number < firstLongNumber {
		return number
	}
	return (number - firstLongNumber) / idDigits
}
