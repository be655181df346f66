package archtest

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.CollectLessGarbage()
	testenv.Run(m)
}
