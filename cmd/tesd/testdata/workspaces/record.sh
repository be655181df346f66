#!/usr/bin/env bash
# Usage: record.sh TREE
# Prints the plan of Changesets for a patch, a minor and a major release of each public package in
# TREE/packages. It needs changeset, git and jq; see README.md.
set -euo pipefail

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp -R "$1/." "$scratch"
cd "$scratch"

mkdir .changeset
echo '{"baseBranch": "main", "privatePackages": {"version": true, "tag": false}}' > .changeset/config.json
git init --quiet --initial-branch main
git add .
git -c user.name=Test -c user.email=test@example.com commit --quiet --message 'Add the workspace'

for seed in $(jq -r 'select(.private | not) | .name' packages/*/package.json); do
  for type in patch minor major; do
    printf -- '---\n"%s": %s\n---\n\nA change.\n' "$seed" "$type" > .changeset/change.md
    changeset status --output plan.json >&2
    jq -c --arg seed "$seed" --arg type "$type" '
      .releases | map(select(.type != "none")) | sort_by(.name)
      | {$seed, $type, released: (map({(.name): [.type, .newVersion]}) | add)}' plan.json
  done
done
