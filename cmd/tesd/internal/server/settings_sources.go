package server

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/cmd/tesd/internal/nodesettings"
	"github.com/tesd/tesd/cmd/tesd/internal/registryfile"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/wire"
)

const envPrefix = "TESD_"

// envName returns the environment variable of a setting.
func (s *setting) envName() string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(s.name, "-", "_"))
}

// misspelledVariables returns a warning for each environment variable that is almost the one of a setting. Other names with
// the prefix are ignored, because clients and Kubernetes use it too.
func (all settings) misspelledVariables(environ []string) (warnings []string) {
	var known []string
	for _, s := range all {
		known = append(known, strings.TrimPrefix(s.envName(), envPrefix))
	}
	for _, pair := range environ {
		variable, _, _ := strings.Cut(pair, "=")
		name, hasPrefix := strings.CutPrefix(variable, envPrefix)
		isForClients := name == "TOKEN" // two letters from OPEN
		if !hasPrefix || isForClients || slices.Contains(known, name) {
			continue
		}
		if meant := phrase.Misspelling(name, known); meant != "" {
			warnings = append(warnings, fmt.Sprintf("the variable %s is ignored; did you mean %s?", variable, envPrefix+meant))
		}
	}
	return warnings
}

// textFlag is a flag whose parsing is deferred, so that all errors can be reported together.
type textFlag struct{ value, kind string }

func (f *textFlag) String() string     { return f.value }
func (f *textFlag) Set(s string) error { f.value = s; return nil }
func (f *textFlag) Type() string       { return f.kind }

// addFlags adds the flags of the settings. A flag that is not given is empty; only the help shows defaults.
func addFlags(flags *pflag.FlagSet) {
	for _, s := range new(options).settings() {
		help := s.help + "; also " + s.envName()
		if s.fallback != "" && s.kind != "bool" {
			help += " (default " + s.fallback + ")"
		}
		flag := flags.VarPF(&textFlag{kind: s.kind}, s.name, "", help)
		if s.kind == "bool" {
			flag.NoOptDefVal = "true"
		}
	}
}

// resolve picks the first nonempty value of each setting from: flag, environment, configuration file,
// data directory, default. It returns the errors in the files, but uses their valid parts.
func resolve(a *cli.App, all settings, flags *pflag.FlagSet) error {
	path := cmp.Or(flags.Lookup(configName).Value.String(), a.Getenv("TESD_CONFIG"))
	file, err := readConfigFile(a, path, all[:len(all)-1]) // the last one is --config itself
	for i := range all {
		s := &all[i]
		s.required = s.required && (file != nil || err == nil) // the file may have it, but cannot be read
		s.text, s.origin = s.fallback, "default"
		for _, v := range []struct{ text, origin string }{ // the last one that is not empty wins
			{file[s.name], "file " + path},
			{a.Getenv(s.envName()), "env " + s.envName()},
			{flags.Lookup(s.name).Value.String(), "flag"},
		} {
			if v.text != "" {
				s.text, s.origin = v.text, v.origin
			}
		}
	}
	given := slices.Clone(all)
	err = errors.Join(err, all.recall(a))
	all.expandTLSDir(given)
	if s := all.named("raft-tls-required"); s.text == "" {
		s.text = strconv.FormatBool(all.named("raft-tls-cert").text != "")
	}
	return err
}

// readConfigFile reads a JSON or YAML object of settings. On error, it still returns the valid values, or
// nil if the file is unreadable.
func readConfigFile(a *cli.App, path string, all settings) (values map[string]string, err error) {
	if path == "" {
		return nil, nil
	} else if err := cli.CheckValue(path); err != nil {
		return nil, fmt.Errorf("--%s %q: %w", configName, path, err)
	}
	content, err := a.ReadInput(path, "configuration")
	if err != nil {
		return nil, err
	}
	report := registryfile.Decode(content, func(object []byte, f *wire.Faults) {
		members := wire.ReadObject(object, f)
		if members == nil {
			return
		}
		values = make(map[string]string)
		for _, name := range slices.Sorted(maps.Keys(members)) {
			i := slices.IndexFunc(all, func(s setting) bool { return s.name == name })
			if i < 0 {
				f.Add(name, "unknown setting%s", suggestion(name, all))
			} else if text, err := all[i].textOf(members[name]); err != nil {
				f.Add(name, "%v", err)
			} else {
				values[name] = text
			}
		}
	})
	for _, fault := range report.Errors {
		err = errors.Join(err, fmt.Errorf("%s: %s", path, fault))
	}
	return values, err
}

// textOf returns a value of a configuration file as a flag would have it. An empty value of YAML is null, and gives "".
func (s *setting) textOf(value jsontext.Value) (string, error) {
	item, isList := strings.CutSuffix(s.kind, ",...")
	var items []string
	switch kind := value.Kind(); {
	case kind == 'n':
		return "", nil
	case kind == '"':
		text, err := jsontext.AppendUnquote(nil, value)
		return string(text), err
	case kind != '[' && kind != '{': // a number, true or false
		return string(value), nil
	case !isList:
		return "", errors.New("must be a string, a number, true or false")
	case json.Unmarshal(value, &items) != nil:
		return "", fmt.Errorf("must be a list of strings, each of the form %s", item)
	}
	return strings.Join(slices.DeleteFunc(items, func(item string) bool { return item == "" }), ","), nil
}

// suggestion returns the setting that a wrong name probably means, such as registry-id for registryId.
func suggestion(name string, all settings) string {
	letters := func(s string) string { return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s)) }
	given := letters(name)
	for _, s := range all {
		if own := letters(s.name); own == given || len(given) > 3 && (strings.HasPrefix(given, own) || strings.HasPrefix(own, given)) {
			return fmt.Sprintf("; did you mean %q?", s.name)
		}
	}
	return ""
}

// remembered returns the settings that a later start reads from the data directory.
func (o *options) remembered(all settings) map[string]string {
	values := map[string]string{"node-id": o.cluster.NodeID}
	if o.cluster.RaftAddress != o.cluster.RaftListen { // it may come from --peers
		values["raft-advertise"] = o.cluster.RaftAddress
	}
	for _, s := range all {
		if !s.remember || s.origin == "default" || s.text == s.fallback {
			continue
		}
		values[s.name] = s.text
		if abs, err := filepath.Abs(s.text); s.kind == "file" && err == nil {
			values[s.name] = abs
		}
	}
	return values
}

// recall fills in the settings that were not given, if the node starts without --peers.
func (all settings) recall(a *cli.App) error {
	dir := all.named("data-dir").text
	if dir == "" || all.named("peers").text != "" {
		return nil
	}
	if init, _ := trueOrFalse(all.named("init").text); init && all.named("node-id").text == "" {
		all.named("node-id").text = nodesettings.DefaultNodeID
	}
	path := filepath.Join(dir, nodesettings.FileName)
	if _, err := os.Stat(path); err != nil { // opening the directory reports any real error
		return nil
	}
	values, err := readConfigFile(a, path, all)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		err = fmt.Errorf("%w; remove that file, and start the node once with all its flags", err)
	}
	for i, s := range all {
		if s.remember && s.origin == "default" && values[s.name] != "" {
			all[i].text, all[i].origin = values[s.name], "file "+path
		}
	}
	return withAdvice(err)
}
