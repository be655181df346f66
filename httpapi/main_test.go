package httpapi_test

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.OverlapWaits()
	testenv.CollectLessGarbage()
	testenv.Run(m)
}
