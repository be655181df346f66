// Package adopt infers the settings of a repository from its history. It is the only package that guesses.
//
// Each rule returns [config.Setting] values with their evidence, and changes nothing. "tesd init" writes these settings to
// tesd.yaml. Without "infer: false", plan and publish add the same settings in memory. A weak setting has no effect in
// either case, and is written as a comment. The stages come in this order, and each sees the settings of the earlier ones:
//
//	Packages     manifests that no workspace declares                               (packages.go)
//	Conventions  tags, groups, changelogs, releases without tags, internal packages (conventions.go)
//	Placeholders versions that exist only in tags; only for "tesd init"             (placeholders.go)
//	Copies       other places that repeat a version                                 (copies.go)
//	Suggestions  what a person should look at; only for "tesd init"                 (suggestions.go)
//
// The set of rules is frozen. A rule that gives wrong results is corrected or removed, and an unusual repository gets a
// setting instead of a new rule. Each rule has a script with its name in cmd/tesd/testdata/infer.
package adopt
