#!/bin/sh
# Downloads tesd for this machine, verifies its checksum, and installs it in a directory.
#
# Usage: install.sh [DIR]    default /usr/local/bin
#
# Variables:
#   TESD_RELEASE    the release; default 0.15.0
#   TESD_DOWNLOADS  the URL that has a folder for each release, such as v1.2.3
set -eu

dir=${1:-/usr/local/bin}
release=${TESD_RELEASE:-0.15.0}
from=${TESD_DOWNLOADS:?must be the URL of your downloads of tesd}/v$release

fail() { printf 'install.sh: %s\n' "$1" >&2; exit 1; }

binary=tesd format=tar.gz
case $(uname -s) in
  Linux) os=linux ;;
  Darwin) os=darwin ;;
  MINGW* | MSYS* | CYGWIN*) os=windows binary=tesd.exe format=zip ;;
  *) fail "there is no archive for $(uname -s); build from source with: go install ./cmd/tesd" ;;
esac
case $(uname -m) in
  x86_64 | amd64) arch=amd64 ;;
  aarch64 | arm64) arch=arm64 ;;
  *) fail "there is no archive for $(uname -m)" ;;
esac
archive=tesd_${release}_${os}_$arch.$format

temp=$(mktemp -d)
trap 'rm -rf "$temp"' EXIT
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
cd "$temp"
for file in "$archive" checksums.txt; do
  curl -fsSL --retry 3 -o "$file" "$from/$file" || fail "cannot download $from/$file"
done
sum=$(command -v sha256sum || echo "shasum -a 256")
grep " $archive\$" checksums.txt | $sum -c - > /dev/null || fail "$archive is damaged: checksum mismatch"
case $format in
  zip) unzip -q "$archive" "$binary" ;;
  *) tar -xzf "$archive" "$binary" ;;
esac
mv "$binary" "$dir/$binary"
printf 'install.sh: tesd %s is in %s\n' "$release" "$dir"
