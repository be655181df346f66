package testenv

import (
	"os"
	"regexp"
	"strconv"
	"testing"
)

// NumbersIn returns the numbers that the groups of a pattern match in a file, such as a page of the manual.
func NumbersIn(t *testing.T, file, pattern string) []float64 {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(text))
	if match == nil {
		t.Fatalf("%s has nothing that matches %s", file, pattern)
	}
	var numbers []float64
	for _, group := range match[1:] {
		n, err := strconv.ParseFloat(group, 64)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		numbers = append(numbers, n)
	}
	return numbers
}
