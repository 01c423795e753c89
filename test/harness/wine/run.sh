#!/usr/bin/env bash
# Runs Node for Windows under Wine, on Linux x64. See "Windows under Wine" in docs/internals/development.md.
#
#   test/harness/wine/run.sh             tests `kontiki dev` and the test kit from the packed package
#   test/harness/wine/run.sh FILTER...   runs the quick tests whose paths match
set -euo pipefail
cd "$(dirname "$0")/../../.."
for program in wine wineserver ld; do
  command -v $program >/dev/null || { echo "$program is missing: apt-get install wine wine64 binutils" >&2; exit 1; }
done
sha256=cfc634e30f0a8346eff67d9f49590c41d906907bb0cf34b8ef92a28b65c7c72a
node=$(bash .ci/checks/conda-package win-64/nodejs-22.22.2-h80d1838_0 $sha256)/node.exe
npm run -s build

work=$(mktemp -d)
export KONTIKI_PROFILE=none
export WINEPREFIX=$work/prefix WINEDEBUG=-all WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe=' DISPLAY=
trap 'wineserver -k && wineserver -w; rm -rf "$work"' EXIT # stops only the processes of this prefix
wine winecfg -v win10 >"$work/log" 2>&1 || { cat "$work/log"; exit 1; }

# Addons written in Rust import ProcessPrng, which Wine 8 lacks. This library forwards it to RtlGenRandom.
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
echo 'EXPORTS ProcessPrng = advapi32.SystemFunction036' >"$work/exports.def"
[ -f "$library" ] || ld -m i386pep --shared -e 0 "$work/exports.def" -o "$library"

# Wine 8 rejects TCP_KEEPALIVE, which makes every fetch fail.
echo 'process.binding("tcp_wrap").TCP.prototype.setKeepAlive = () => 0;' >"$WINEPREFIX/drive_c/no-keepalive.cjs"

project="$WINEPREFIX/drive_c/my project"
mkdir "$project"
for_windows=(--os=win32 --cpu=x64 --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel=error)
if [ $# = 0 ]; then
  kafkajs=$(node -p 'require("./package.json").devDependencies.kafkajs')
  npm pack --silent --pack-destination "$work"
  cp test/harness/wine/package.mjs "$project"
  cd "$project"
  echo '{}' >package.json
  npm install "${for_windows[@]}" "$work"/kontiki-*.tgz "kafkajs@$kafkajs"
  command=(--test-reporter=spec package.mjs)
else
  git ls-files -z --cached --others --exclude-standard | tar -c --null -T - dist | tar -x -C "$project"
  cd "$project"
  npm ci "${for_windows[@]}"
  command=(node_modules/vitest/vitest.mjs run --config test/vitest.config.mts '--project=quick*' "$@")
fi

# Under Wine, Node cannot write to a Unix pipe.
: >"$work/output"
NODE_OPTIONS=--require=C:/no-keepalive.cjs timeout 1h wine "$node" "${command[@]}" </dev/null >>"$work/output" 2>&1 &
tail -n +1 -f --pid=$! "$work/output"
wait $!
