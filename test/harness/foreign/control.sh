#!/usr/bin/env bash
# `kontiki dev --control`, steered from Python and Java by their own HTTP clients. control.sh go: from Go.
set -u
cd "$(dirname "$0")"
. ./lib.sh
said=$(mktemp)
[ -z "${TEST_KONTIKI_LOG_DIR:-}" ] || ln -sf "$TEST_KONTIKI_LOG_DIR/dev.log" "$said"
: >"$said"
node ../../../dist/main.js dev --control 0 --port 0 --idle >"$said" 2>&1 &
dev=$!
trap 'kill "$dev" 2>/dev/null; rm -f "$said"' EXIT
until grep -q '^control: ' "$said"; do
  kill -0 "$dev" 2>/dev/null || { cat "$said"; exit 1; }
  sleep 0.1
done
CONTROL_URL=$(sed -n 's/^control: //p' "$said")
export CONTROL_URL

# steer LANGUAGE COMMAND...: each prints how often its fault struck, and the records before and after a week and a day
steer() { check "control: $1 loses an acknowledgement, and outlasts retention" "1 1 0" "$("${@:2}")"; }

if [ "${1:-}" = go ]; then
  if build_go; then steer Go "$KONTIKI_FOREIGN_CACHE/go/control"; else echo "skipped: control: Go: $why"; fi
else
  if find_librdkafka; then steer Python "$python" control/steer.py; else echo "skipped: control: Python: $why"; fi
  if find_jars; then
    steer Java java -Xmx256m -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp "$jars" control/Steer.java
  else echo "skipped: control: Java: $why"; fi
fi
kill "$dev"
wait "$dev"
check "control: every fault has struck" 0 $?
