# shellcheck shell=bash
# A test script reads this file to remove the variables of the CI system that runs it, as testenv.Run does for the tests in Go.
for name in $(compgen -e | grep -xEf "$(dirname "${BASH_SOURCE[0]}")/ci-variables"); do unset "$name"; done
