#!/usr/bin/env bash
# What a released build promised, against the build in dist/: each folder here is named for the commit of a release and holds its version, what it stored
# and what programs could rely on. Each release's data must open whole, and nothing of its surface may be gone. A folder may hold the surface alone.
# Only the newest release has to run next to this build: a cluster goes from it to this build and back while a client writes.
#
#   test/harness/released/run.sh [commit...]    all of them when none is named; `newest` names the release with the highest version
#   --data, --upgrades                  as the first argument: only the surface and the stored data, or only the upgrade
#   --data --quick                      the same without the stored data in `superseded`; of the other old releases, only the data of killed nodes
#   KONTIKI_CI_COUNTS=FILE              takes a line "passed failed skipped" at the end, for .ci/run
set -u
cd "$(dirname "$0")/../../.."
here=test/harness/released
export KONTIKI_PROFILE=none # see test/no-profile.mjs
[ -f dist/main.js ] || { echo "there is no build: npm run build"; exit 1; }
only=
case "${1:-}" in --data | --upgrades) only=$1; shift ;; esac
# The next release stores the same kinds of data, in formats that differ little.
superseded= quick=
[ "${1:-}" = --quick ] && { superseded=" 2cf57af f12a120e 5032e5b0 bf571eaa4 " quick=yes; shift; }
newest=$(cd $here && grep . */version | sort -t : -k 2 -V | tail -n 1 | cut -d / -f 1)
releases=("${@/#newest/$newest}")
[ ${#releases[@]} -eq 0 ] && for folder in "$here"/*/; do releases+=("$(basename "$folder")"); done

passed=0 failed=0 skipped=0
check() { # seconds, command...
  local most="$1"; shift
  if timeout -k 5 "$most" "$@"; then passed=$((passed + 1)); else failed=$((failed + 1)); echo "FAILED: ${*#"$here"/}"; fi
}
surfaces=()
for release in "${releases[@]}"; do surfaces+=("$here/$release/surface.txt"); done
[ "$only" = --upgrades ] || check 300 "$here/check-surface.mjs" --against "${surfaces[@]}"
for release in "${releases[@]}"; do
  kind=(); [[ -n $quick && $release != "$newest" ]] && kind=(--only=killed)
  [[ $only != --upgrades && $superseded != *" $release "* && -d $here/$release/expected ]] && check 900 "$here/check-data" "${kind[@]}" "$here/$release"
  if [[ $only == --data || $release != "$newest" ]]; then
    continue
  elif git cat-file -e "$release^{commit}" 2>/dev/null; then
    check 300 "$here/check-upgrade.mjs" "$release" --back
  else
    skipped=$((skipped + 1)); echo "skipped: check-upgrade $release: this clone does not hold that commit (git fetch --unshallow)"
  fi
done
echo "released builds: $passed checks passed, $failed failed, $skipped skipped, in $SECONDS s"
[ -n "${KONTIKI_CI_COUNTS:-}" ] && echo "$passed $failed $skipped" >>"$KONTIKI_CI_COUNTS"
[ "$failed" -eq 0 ]
