#!/usr/bin/env bash
# kontiki/testcontainers with the real package, against a mock of Docker's API that runs the image's folder as local processes. No container engine is used.
# testcontainers.sh VERSION: another version of the package.
set -u
cd "$(dirname "$0")"
. ./lib.sh
version="${1:-12.2.4}"
cache="$KONTIKI_FOREIGN_CACHE/testcontainers-$version"
if [ ! -f "$cache/installed" ]; then
  rm -rf "$cache" && mkdir -p "$cache" && echo '{"private":true}' >"$cache/package.json"
  (cd "$cache" && npm install --ignore-scripts --no-audit --no-fund --loglevel=error "testcontainers@$version" >&2 && touch installed) ||
    { echo "skipped: testcontainers: npm cannot install it"; exit 0; }
fi

# A user's project, whose packages are links.
repository=$(cd ../../.. && pwd)
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
mkdir -p "$project/node_modules/kontiki"
cp -r "$repository/package.json" "$repository/dist" "$project/node_modules/kontiki"
ln -s "$cache/node_modules/testcontainers" "$repository"/node_modules/{kafkajs,@types} "$project/node_modules"
cp testcontainers/{checks,typed}.mjs "$project"
ln -s "$PWD/testcontainers/engine.mjs" "$project" # it imports from this repository
node "$repository/deploy/image.mjs" "$project/app" >&2 || exit 1
cd "$project"

types=$(node "$repository/node_modules/typescript/bin/tsc" --noEmit --strict --module node20 --target esnext --types node --skipLibCheck --checkJs typed.mjs)
check "testcontainers $version: a user's test compiles with its declarations" "" "$types"
node checks.mjs "$version"
