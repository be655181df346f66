package upload_test

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

func TestMain(m *testing.M) {
	testenv.KeepFilesInMemory()
	testenv.CollectLessGarbage()
	testenv.Run(m)
}
