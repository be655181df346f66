package upload

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// viewStubs runs "npm view .@SELECTOR" for a scratch workspace whose members have only the names.
// It keeps the folder and the settings of the command. The real workspace would not do: npm does
// not know that of pnpm, and --workspace=tools also selects the private members in "tools".
//
// npm 9 omits the selector, and answers for nobody if one package is absent. Later versions print:
//
//	{"ui@latest": {"versions": ["1.2.0"]}, "error": {"kit": {"code": "E404"}}}
func (p nodePackage) viewStubs(ctx context.Context, view command, names []string, selector string) map[string]viewResult {
	// --prefix would hide the global settings, so the call must name their file.
	global, _ := p.listNPM(ctx, command{dir: view.dir}).value("globalconfig")
	// Without a manifest, npm reads the .npmrc of a folder above. With devEngines, it may refuse.
	root := p.PackageJSON(view.dir)
	if global == "" || root == nil || root.Get("devEngines") != nil {
		return nil
	}
	files := map[string]string{"package.json": `{"workspaces": ["*"]}`}
	for i, name := range names {
		files[fmt.Sprint(i, "/package.json")] = fmt.Sprintf(`{"name": %q}`, name)
	}
	dir, err := temporaryFolder(files)
	if err != nil {
		return nil
	}
	defer os.RemoveAll(dir)
	// A copy would put the tokens into another file.
	if npmrc := p.path(path.Join(view.dir, ".npmrc")); !isAbsent(npmrc) && os.Symlink(npmrc, filepath.Join(dir, ".npmrc")) != nil {
		return nil
	}
	view.args = slices.Insert(view.args, 2, "--workspaces", "--include-workspace-root=false", "--prefix="+dir, "--globalconfig="+global)
	output, _ := p.query(ctx, view) // it also fails if one package is absent

	var found, failed map[string]json.RawMessage
	if json.Unmarshal([]byte(output), &found) != nil {
		return nil
	}
	json.Unmarshal(found["error"], &failed) // it can be missing
	results := make(map[string]viewResult)
	for _, name := range names {
		var failure struct{ Code string }
		if answer := cmp.Or(string(found[name+"@"+selector]), string(found[name])); answer != "" {
			results[name] = viewResult{output: answer}
		} else if json.Unmarshal(failed[name], &failure) == nil && failure.Code == "E404" {
			results[name] = viewResult{err: p.failure(view, errors.New(failure.Code), string(failed[name]))}
		}
	}
	return results
}
