# A GitLab job that releases with the identity of the pipeline. See docs/reference/action.md.
spec:
  inputs:
    entity:
      description: What to release, such as @harbor/ui.
      default: ""
    scope:
      description: How to bump the entity, such as patch, minor, major or next.
      default: patch
    targets:
      description: Several entities instead of one, such as "ui=minor core=patch".
      default: ""
    from:
      description: The version or line to count from, such as 1.4.x for a hotfix.
      default: ""
    preid:
      description: The pre-release identifier, such as rc.
      default: ""
    once:
      description: Allocate one version for this commit, the same in every job and pipeline.
      type: boolean
      default: false
    publish:
      description: >-
        Release the checkout with "tesd publish". The inputs from upload to offline imply it. Where an input is false or
        empty, the block "publish" of tesd.yaml decides.
      type: boolean
      default: false
    upload:
      description: Upload each package with its package manager, instead of running a script.
      type: boolean
      default: false
    each:
      description: Run the script in the folder of each public package.
      type: boolean
      default: false
    push:
      description: Push the release commit and the tags, and create releases.
      type: boolean
      default: false
    pull-request:
      description: Keep a release merge request up to date, and release it once it is merged.
      type: boolean
      default: false
    snapshot:
      description: Upload the planned npm packages as a snapshot with this dist-tag.
      default: ""
    offline:
      description: Release without a cluster.
      type: boolean
      default: false
    build:
      description: A shell command that runs before the uploads, on the commit that is released.
      default: ""
    remote:
      description: The name of the remote that gets the release.
      default: ""
    jobs:
      description: How many packages are uploaded at a time.
      default: ""
    wait:
      description: How long to wait for the release of an earlier commit, or for a rate limit, such as 10m.
      default: ""
    run:
      description: The script that publishes $TESD_VERSION.
      default: ""
    name:
      description: >-
        The start of the job's name, which continues with a space and the entity or the targets. Without those, the job is
        called "release ", with the space. Change this input to release one entity twice in a pipeline.
      default: release
    rules:
      description: When the job runs.
      type: array
      default:
        - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
    stage:
      default: deploy
    audience:
      description: The audience of the trust.
      default: tesd
    downloads:
      description: The URL of a mirror of tesd's releases; also the variable TESD_DOWNLOADS. Without one, a tesd in the image is preferred.
      default: ""
---
"$[[ inputs.name ]] $[[ inputs.entity ]]$[[ inputs.targets ]]":
  stage: $[[ inputs.stage ]]
  rules: $[[ inputs.rules ]]
  id_tokens:
    TESD_TOKEN:
      aud: $[[ inputs.audience ]]
  variables: # prefixed, because project variables override those of a job
    TESD_INPUT_ENTITY: $[[ inputs.entity ]]
    TESD_INPUT_SCOPE: $[[ inputs.scope ]]
    TESD_INPUT_TARGETS: $[[ inputs.targets ]]
    TESD_INPUT_FROM: $[[ inputs.from ]]
    TESD_INPUT_PREID: $[[ inputs.preid ]]
    TESD_INPUT_MODE: once=$[[ inputs.once ]] publish=$[[ inputs.publish ]]
    TESD_INPUT_SWITCHES: >-
      upload=$[[ inputs.upload ]] each=$[[ inputs.each ]] push=$[[ inputs.push ]]
      pull-request=$[[ inputs.pull-request ]] offline=$[[ inputs.offline ]]
    TESD_INPUT_SNAPSHOT: $[[ inputs.snapshot ]]
    TESD_INPUT_REMOTE: $[[ inputs.remote ]]
    TESD_INPUT_JOBS: $[[ inputs.jobs ]]
    TESD_INPUT_WAIT: $[[ inputs.wait ]]
    TESD_INPUT_NAME: $[[ inputs.name ]]
    TESD_INPUT_DOWNLOADS: $[[ inputs.downloads ]]
    TESD_INPUT_BUILD:
      value: $[[ inputs.build ]]
      expand: false
    TESD_INPUT_RUN:
      value: $[[ inputs.run ]]
      expand: false # TESD_VERSION is not known yet
  artifacts:
    reports: {dotenv: tesd.env}
  script:
    - |
      if [ -n "$TESD_INPUT_DOWNLOADS" ]; then export TESD_DOWNLOADS="$TESD_INPUT_DOWNLOADS"; fi
      if [ -n "${TESD_DOWNLOADS:-}" ] || ! command -v tesd > /dev/null; then
        bin=$(mktemp -d)
        export PATH="$bin:$PATH" TESD_DOWNLOADS="${TESD_DOWNLOADS:?must be the URL of your downloads of tesd}"
        curl -fsSL -o "$bin/install.sh" "$TESD_DOWNLOADS/v${TESD_RELEASE:-0.15.0}/install.sh"
        sh "$bin/install.sh" "$bin"
      fi
    - |
      flags= mode=$TESD_INPUT_MODE
      for switch in $TESD_INPUT_SWITCHES; do
        if [ "${switch#*=}" = true ]; then flags="$flags --${switch%=*}"; fi
      done
      if [ -n "$flags$TESD_INPUT_SNAPSHOT" ]; then
        mode="${mode% *} publish=true"
      elif [ "${mode#* }" = publish=true ] && grep -Eqs '^"?publish"? *:' tesd.yaml; then
        : # that block can turn on the uploads
      elif [ -z "$TESD_INPUT_RUN" ]; then
        echo "WARNING: the input run is empty: the version is committed, but nothing is published." >&2
      fi
      shell=$(command -v bash || echo sh) # dash may lack pipefail; BusyBox has it
      set -f
      set -- ${TESD_INPUT_ENTITY:+"$TESD_INPUT_ENTITY=$TESD_INPUT_SCOPE"} $TESD_INPUT_TARGETS \
        ${TESD_INPUT_FROM:+"--from=$TESD_INPUT_FROM"} ${TESD_INPUT_PREID:+"--preid=$TESD_INPUT_PREID"}
      set +f
      case $mode in
        "once=false publish=false")
          # A retry has the same key, and so gets the same version. Parallel jobs share it, and each runs the script.
          request=$(printf '%s\n' "${CI_PROJECT_URL:-}" "${TESD_REGISTRY:-}" "$TESD_INPUT_NAME" "$@" | cksum | tr ' ' -)
          tesd release "$@" --idempotency-key "gitlab-$CI_PIPELINE_ID-$request" ${CI_NODE_INDEX:+--always-run} -- "$shell" -eo pipefail -c "$TESD_INPUT_RUN" ;;
        "once=true publish=false")
          version=$(tesd bump "$@" --ref "$CI_COMMIT_SHA" --once -o version)
          TESD_VERSION=$version TESD_ENTITY=$TESD_INPUT_ENTITY "$shell" -eo pipefail -c "$TESD_INPUT_RUN" ;;
        "once=false publish=true")
          if ! git config user.email > /dev/null && [ -z "${GIT_COMMITTER_EMAIL:-}" ]; then
            git config user.name tesd
            git config user.email tesd@noreply.invalid
          fi
          if [ -n "${TESD_FORGE_TOKEN:-}" ]; then # the job's own token usually cannot push
            git remote set-url origin "${CI_PROJECT_URL%%://*}://tesd@${CI_PROJECT_URL#*://}.git"
            git config --replace-all "credential.$CI_SERVER_URL.helper" ""
            git config --add "credential.$CI_SERVER_URL.helper" '!f() { echo "password=$TESD_FORGE_TOKEN"; }; f'
          fi
          set -- "$@" $flags ${TESD_INPUT_SNAPSHOT:+"--snapshot=$TESD_INPUT_SNAPSHOT"} ${TESD_INPUT_BUILD:+"--build=$TESD_INPUT_BUILD"} \
            ${TESD_INPUT_REMOTE:+"--remote=$TESD_INPUT_REMOTE"} ${TESD_INPUT_JOBS:+"--jobs=$TESD_INPUT_JOBS"} ${TESD_INPUT_WAIT:+"--wait=$TESD_INPUT_WAIT"}
          if [ -n "$TESD_INPUT_RUN" ]; then set -- "$@" -- "$shell" -eo pipefail -c "$TESD_INPUT_RUN"; fi
          outputs=$(mktemp)
          TESD_OUTPUTS=$outputs tesd publish "$@"
          # GitLab limits the size of the report, so a long list of releases is left out.
          sed -n 's/^released=/TESD_RELEASED=/p; s/^version=/TESD_RELEASED_VERSION=/p; s/^pull-request=/TESD_PULL_REQUEST=/p
            /^.\{4000\}/!s/^releases=/TESD_RELEASES=/p' "$outputs" > tesd.env ;;
        *) echo "Set the input once or publish, not both." >&2; exit 2 ;;
      esac
