package lookup

import (
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/version/constraint"
)

// ParseConstraint parses the value of a flag for the versions of a scheme.
func ParseConstraint(flag, text, scheme string) (func(version string) bool, error) {
	matches, err := constraint.Parse(text, scheme)
	if err != nil {
		return nil, cli.Usagef("%s %q is not a satisfiable version range, such as '>=1.4.0' or '^2'", flag, text)
	}
	return matches, nil
}

// constraintSchemes returns a scheme for each way in which a constraint can be read.
func constraintSchemes() []string { return []string{"semver", "pep440", "calver:YYYY"} }

// Contradiction returns an error if a constraint contradicts itself in every scheme that can read it.
func Contradiction(text string) error { return InEveryScheme(text, constraint.Contradiction) }

// InEveryScheme returns an error if a check fails in every scheme that can read a constraint.
func InEveryScheme(text string, check func(text, scheme string) error) (err error) {
	for _, scheme := range constraintSchemes() {
		if _, invalid := constraint.Parse(text, scheme); invalid != nil {
			continue
		}
		if err = check(text, scheme); err == nil {
			break
		}
	}
	return err
}

// CheckConstraint rejects a constraint that fits no scheme, before the cluster is called.
func CheckConstraint(flag, text string) (err error) {
	for _, scheme := range constraintSchemes() {
		if _, err = ParseConstraint(flag, text, scheme); err == nil {
			break
		}
	}
	return err
}
