package peer

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.KeepFilesInMemory()
	testenv.Run(m)
}
