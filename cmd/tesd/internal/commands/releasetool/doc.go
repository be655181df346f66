// Package releasetool implements the commands that work on a checkout. They read flags, call the release tool or package
// stamp, and print the result. A command is in the file with its name, and its parts are in files with that prefix.
// "tesd record" is here because of --tags, and "tesd revert" because of its advice. The commands share these files:
//
//	options.go        the flags and arguments that become the options of a release
//	publish_flags.go  the flags of publish, and their defaults in tesd.yaml, which plan follows too
//	errors.go         the exit codes and the advice for a release that has failed
package releasetool
