package main

import (
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLatestOfRealIndexes checks that a release does not ignore a higher version in the index, even
// if the question for it fails. uv and Cargo ask that question with a command of its own.
func TestLatestOfRealIndexes(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	for tool, question := range map[string]string{"cargo": "info*oak", "uv": "*--resolution=highest*"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			m := realManagers()[tool]
			p := m.start(t, tool, m.index(t))
			p.env = append(p.env, "TESD_INDEX=127.0.0.1", "TOOL="+tool, "QUESTION="+question)

			// Another repository has released oak 3.0.0.
			p.sh(`cp -R repo other; cd other; tesd publish --offline oak=3.0.0`)
			p.sh(inRepo+"refuse --offline", "oak@1.0.1 would ignore oak@3.0.0")

			// The index now fails only when it is asked for that version.
			p.sh(`mkdir bin
				printf '#!/bin/sh\ncase "$*" in %s) echo "503 Service Unavailable" >&2; exit 1; esac\nexec %s "$@"\n' \
					"$QUESTION" "$(command -v $TOOL)" > bin/$TOOL
				chmod +x bin/$TOOL; PATH=$PWD/bin:$PATH
				`+inRepo+"refuse --offline", "asking the index for the latest version of oak", "503")
		})
	}
}
