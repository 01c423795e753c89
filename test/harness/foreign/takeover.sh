#!/usr/bin/env bash
# `kontiki takeover` on the folders of real Apache Kafka.
#
#   takeover.sh                 one version of each mode, side by side
#   takeover.sh ROW... | all    rows of takeover/rows.mjs, one after the other
#   takeover.sh measure [GB]    the time from Kafka's stop to the first record, beside `kontiki copy`
set -u
cd "$(dirname "$0")"
. ./lib.sh
export KONTIKI_FOREIGN_CACHE="${KONTIKI_FOREIGN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign}"
mkdir -p "$KONTIKI_FOREIGN_CACHE"
find_jars || { echo "skipped: takeover: $why"; exit 0; }
rows() { node --input-type=module -e "import { ROWS } from './takeover/rows.mjs'; console.log($1)" "${@:2}"; }

# fetch_row ROW: has the servers of its version in the cache.
fetch_row() {
  local version
  version=$(rows 'ROWS[process.argv[1]]?.version ?? ""' "$1")
  [ -n "$version" ] || { echo "FAILED: takeover: there is no row $1, only $(rows 'Object.keys(ROWS).join(" ")')"; return 1; }
  find_servers "$version" || { echo "skipped: takeover $1: $why"; return 1; }
}

if [ "${1:-}" = measure ]; then
  have fincore util-linux-extra || { echo "there is no fincore, and none can be installed"; exit 1; }
  exec node takeover/measure.mjs "${@:2}"
fi

classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$jars" -d "$classes" takeover/*.java || { echo "FAILED: takeover: its clients do not compile"; exit 0; }
export KONTIKI_TAKEOVER_CLIENTS="$classes:$jars"
run_rows() { node takeover/row.mjs "$@" || echo "FAILED: takeover $*: it ended with code $?"; }

[ "${1:-}" = all ] && set -- $(rows 'Object.keys(ROWS).join(" ")')
[ $# -eq 0 ] && fetch_row 3.9-zk-stopped && run_rows 4.4-single-killed 3.9-zk-stopped
for row in "$@"; do fetch_row "$row" && run_rows "$row"; done
exit 0
