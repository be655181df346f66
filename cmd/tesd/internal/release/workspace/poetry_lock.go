package workspace

import (
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"

	"github.com/pelletier/go-toml/v2"
	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
)

// updatePoetryHash gives poetry.lock the hash of the edited ranges of m, and reports whether it
// could. It does so only if it arrives at Poetry's own hash for the unedited file.
func (e *editor) updatePoetryHash(lock *manifest.Value, m *member) bool {
	hash := lock.Get("metadata", "content-hash")
	if hash == nil || m == nil || !e.hasMovedRange(m) {
		return false
	}
	d := e.movedRanges(m)[0]
	edited, err := d.at.File.Apply(e.replacements[d.at.File])
	if err != nil || poetryHash(d.at.File.Text) != hash.Text {
		return false
	}
	e.replace(hash.Span, poetryHash(edited.Text), d.On)
	return true
}

// poetryHash returns the content-hash of a pyproject.toml, which covers the requirements as Python
// writes them in JSON. A file with nothing but [tool.poetry] keeps the form of Poetry 1.
func poetryHash(pyproject string) string {
	type table = map[string]any
	var file struct {
		Project table
		Groups  table `toml:"dependency-groups"`
		Tool    struct{ Poetry table }
	}
	_ = toml.Unmarshal([]byte(pyproject), &file) // after an error, the hash does not match
	pick := func(from table, keys ...string) table {
		picked := make(table)
		for _, key := range keys {
			if from[key] != nil {
				picked[key] = from[key]
			}
		}
		return picked
	}
	content := make(table)
	if project := pick(file.Project, "requires-python", "dependencies", "optional-dependencies"); len(project) > 0 {
		content["project"] = project
	}
	if len(file.Groups) > 0 {
		content["dependency-groups"] = file.Groups
	}
	poetry := pick(file.Tool.Poetry, "dependencies", "source", "extras", "dev-dependencies", "group")
	if len(content) > 0 {
		content["tool"] = table{"poetry": poetry}
	} else {
		content = table{"dependencies": nil, "source": nil, "extras": nil, "dev-dependencies": nil}
		maps.Copy(content, poetry)
	}
	text, _ := json.Marshal(content, json.Deterministic(true), jsontext.SpaceAfterColon(true), jsontext.SpaceAfterComma(true))
	return fmt.Sprintf("%x", sha256.Sum256(text))
}
