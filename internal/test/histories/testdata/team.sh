# What a team does with its repository. Everything happens below the folder $W:
#
#   origin.git  the remote
#   dev         a work tree of the remote itself, which saves the team from pulling and pushing
#   job         the clone of the latest job
#   index       one line for each upload
#   refused     the tags and the pages that the forge refuses

export GIT_CONFIG_GLOBAL="$W/gitconfig" GIT_CONFIG_NOSYSTEM=1 GIT_TEMPLATE_DIR=
export TESD_OUTPUTS="$W/outputs"

# write FILE LINE...
write() (
	file=$W/dev/$1
	shift
	[ -d "${file%/*}" ] || mkdir -p "${file%/*}"
	printf '%s\n' "$@" >"$file"
)

# start URL: creates the remote, and commits what was written as the release 1.0.0 of the public packages.
start() (
	set -e
	cd "$W"
	touch index refused
	printf '%s\n' "$1" >url
	printf '%s\n' '[user]' 'name = Ada' 'email = ada@example.com' '[core]' 'fsync = none' '[maintenance]' 'auto = false' \
		'[receive]' 'autogc = false' "[url \"file://$W/origin.git\"]" "insteadOf = $1" >gitconfig
	# shellcheck disable=SC2016
	printf '%s\n' \
		'[ "$TESD_ENTITY" != "$FAIL_UPLOAD" ] || { echo "the index says: secret-of-the-job" >&2; exit 42; }' \
		'read -r manifest <package.json' \
		'echo "$TESD_ENTITY@$TESD_VERSION" "$(git rev-parse "HEAD^{tree}")" "rerun=$TESD_RERUN" *.js "|$manifest" >>"$W/index"' >upload
	git init -q --bare -b main origin.git
	mkdir origin.git/hooks
	# shellcheck disable=SC2016
	printf '%s\n' '#!/bin/sh' \
		'case $1 in refs/tags/"$REFUSE_TAG"@*) echo "tag ${1#refs/tags/}" >>"$W/refused" ;; esac' \
		'! grep -qxF "tag ${1#refs/tags/}" "$W/refused"' >origin.git/hooks/update
	chmod +x origin.git/hooks/update
	git -C origin.git --work-tree=../dev add -A
	git -C origin.git --work-tree=../dev commit -qm 'chore: start'
	rm -r dev
	git -C origin.git worktree add -q --detach ../dev
	printf 'create refs/%s main\n' tags/core@1.0.0 tags/ui@1.0.0 tags/icons@1.0.0 team/published | git -C dev update-ref --stdin
)

# edit REVISION: puts a commit into the work tree.
edit() { git -C "$W/dev" checkout -q --detach "$1"; }

# push BRANCH: moves a branch to the commit of the work tree, by force if necessary.
push() { git -C "$W/dev" update-ref "refs/heads/$1" HEAD; }

# commit BRANCH MESSAGE: commits what was written, and pushes it.
commit() { git -C "$W/dev" add -A && git -C "$W/dev" commit -q --allow-empty -m "$2" && push "$1"; }

delete_branch() { git -C "$W/dev" update-ref -d "refs/heads/$1"; }

# published: notes that all of main is in the index, so that no force-push rewrites it.
published() { git -C "$W/dev" update-ref refs/team/published main; }

# unpublished: lists the commits of main that a force-push may rewrite, oldest first.
unpublished() { git -C "$W/dev" rev-list --reverse --first-parent main --not --tags refs/team/published; }

# rewind: drops the unpublished commits.
rewind() (
	set -e
	for oldest in $(unpublished); do
		edit "$oldest^"
		push main
		break
	done
)

# rebase: gives the unpublished commits new ids, but keeps their trees and messages.
rebase() (
	set -e
	cd "$W/dev"
	parent=
	for old in $(unpublished); do
		parent=$(git log -1 --format=%B "$old" |
			GIT_COMMITTER_NAME="Rebaser of $old" git commit-tree -p "${parent:-$old^}" "$old^{tree}")
	done
	edit "${parent:-main}"
	push main
)

# checkout BRANCH: makes a fresh clone for a job.
checkout() (
	set -e
	rm -rf "$W/job"
	read -r url <"$W/url"
	git clone -q -b "$1" "$url" "$W/job"
	git -C "$W/job" rev-parse HEAD >"$W/source"
)

# checkout_again BRANCH: makes a fresh clone with the commit that the last job had.
checkout_again() (
	set -e
	read -r source <"$W/source"
	checkout "$1"
	git -C "$W/job" reset -q --hard "$source"
	echo "$source" >"$W/source"
)

# job ARGUMENT...: runs tesd in that clone.
job() (
	cd "$W/job" && : >"$TESD_OUTPUTS" && exec "${TESD:-tesd}" "$@"
)

# merge_edits: merges what "tesd plan --write" has written, as a pull request of the team's own.
merge_edits() (
	set -e
	cd "$W/job"
	git add -A
	git commit -q --allow-empty -m 'chore: set the versions'
	git push -q
)

# merge_pull_request NUMBER --squash|--no-ff [MESSAGE]: merges the release pull request on the forge.
merge_pull_request() (
	set -e
	cd "$W/dev"
	edit main
	git merge -q --no-commit "$2" tesd/release/main
	commit main "${3:-chore: release (#$1)}"
	delete_branch tesd/release/main
	curl -fsS -X PUT -H "Authorization: Bearer $TESD_FORGE_TOKEN" -d "{\"merge_commit_sha\": \"$(git rev-parse HEAD)\"}" \
		"$FORGE/api/v3/repos/acme/ui/pulls/$1/merge"
)

# squash BRANCH TITLE: squashes a branch into main, and deletes it.
squash() (
	set -e
	edit main
	git -C "$W/dev" merge -q --squash "$1" >/dev/null
	commit main "$2"
	delete_branch "$1"
)

# candidates BRANCH: lists the manifests of a branch that name a candidate, as a version or in a range.
candidates() { git -C "$W/origin.git" grep -lF -e -rc. "$1" -- '*/package.json' || true; }

# revert COMMIT [MESSAGE]: reverts a commit of main. With a message, nothing but the files shows that it is a revert.
revert() (
	set -e
	edit main
	git -C "$W/dev" revert -m 1 --no-edit "$1" >/dev/null
	[ $# = 1 ] || git -C "$W/dev" commit -q --amend -m "$2"
	push main
)

# refuse_pages PACKAGE: makes the forge refuse each new page of a package, and from then on that page. Without a
# package, it accepts new pages again.
refuse_pages() { echo "${1:-}" >"$W/refuse-pages"; }

# repair: makes the forge accept what it has refused.
repair() { : >"$W/refused"; }

# replace FILE SCRIPT: edits a file of the work tree with sed.
replace() { write "$1" "$(sed "$2" "$W/dev/$1")"; }

version_of_core() { sed 's/.*"version": "\([^"]*\)".*/\1/' "$W/dev/p/core/package.json"; }

# call_core VERSION: changes the proposed version of core in its heading and its manifest.
call_core() {
	replace p/core/CHANGELOG.md "/^## /s/$(version_of_core)/$1/" &&
		replace p/core/package.json "s/$(version_of_core)/$1/"
}

# note_core VERSION: changes the version of core in the notes of ui.
note_core() { replace p/ui/CHANGELOG.md "s/\(.core. \)[0-9].*/\1$1/"; }

# follow_core: makes ui require the version that core has.
follow_core() { replace p/ui/package.json "s/\(\"core\": \"\)[^\"]*/\1^$(version_of_core)/"; }

# take_out_core: undoes what the last commit has done to core and to the changesets.
take_out_core() { git -C "$W/dev" diff HEAD HEAD^ -- p/core .changeset | git -C "$W/dev" apply; }

# add_forms: adds the package forms, which is uploaded as core is.
add_forms() {
	write p/forms/package.json '{"name": "forms", "version": "1.0.0"}' &&
		replace tesd.yaml 's/core\(: {[^}]*}\)/&, forms\1/'
}

# need_forms: makes ui require forms, unless it does.
need_forms() { replace p/ui/package.json 's/{"core"/{"forms": "^1.0.0", "core"/'; }

# merge_main: merges main into the work tree, which wins each conflict.
merge_main() { git -C "$W/dev" merge -q --no-edit -Xours main; }
