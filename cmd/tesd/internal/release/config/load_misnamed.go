package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/yamlfile"
	"github.com/tesd/tesd/internal/text/phrase"
	"go.yaml.in/yaml/v4"
)

// misnomer is the name that people give the settings file by mistake.
const misnomer = "tesd.yml"

// A Misnamed is a tesd.yml that seems to be meant as tesd.yaml. Its settings never apply. A command refuses to run if they
// would change its result, and warns if it cannot tell.
type Misnamed struct {
	Path     string
	Registry string // that the file names; empty if it has errors
}

func (m *Misnamed) Error() string {
	return fmt.Sprintf("%s is ignored, because tesd reads its settings only from %s. Rename the file to %[2]s.", m.Path, FileName)
}

// MisnamedIn returns the tesd.yml of dir, or nil if there is none. It also returns nil for a file with another purpose,
// such as a pipeline, a Compose file or the configuration of a node.
func MisnamedIn(dir string) *Misnamed {
	root, err := manifest.Open(dir)
	if err != nil {
		return nil
	}
	m := &Misnamed{Path: filepath.Join(dir, misnomer)}
	f, err := root.Read(misnomer)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil: // it may have settings
		return m
	case !resemblesSettings([]byte(f.Text)):
		return nil
	}
	if settings, err := Parse(m.Path, f.Raw); err == nil {
		m.Registry = settings.Registry
	}
	return m
}

// resemblesSettings reports whether a file has a key that is a setting or a misspelled one. A file with a syntax error
// may have such a key, too.
func resemblesSettings(text []byte) bool {
	documents, err := yamlfile.Parse(text)
	if err != nil || len(documents) == 0 || documents[0].Content[0].Kind != yaml.MappingNode {
		return err != nil
	}
	for key := range yamlfile.Members(documents[0].Content[0]) {
		if phrase.Misspelling(key.Value, keysOf(reflect.TypeFor[Config]())) != "" {
			return true
		}
	}
	return false
}
