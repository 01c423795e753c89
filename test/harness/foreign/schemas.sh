#!/usr/bin/env bash
# Clients of the schema registry, each reading what the others write. schemas.sh [client...]: all four if none is named.
set -u
cd "$(dirname "$0")"
. ./lib.sh
[ $# -eq 0 ] && set -- kafkajs confluent-js python franz-go

# npm_folder PACKAGE VERSION: sets $folder to one that has it. Fails with $why.
npm_folder() {
  local name="${1#@}"
  folder="$KONTIKI_FOREIGN_CACHE/${name/\//-}-$2"
  [ -f "$folder/package-lock.json" ] && return 0
  mkdir -p "$folder"
  echo '{"private":true}' >"$folder/package.json"
  npm install --prefix "$folder" --ignore-scripts --no-audit --no-fund --loglevel=error "$1@$2" >&2 && return 0
  why="npm cannot install $1"
  return 1
}

# Confluent's clients need the descriptors that a compiler makes of .proto files.
find_buf() {
  npm_folder @bufbuild/buf 1.76.0 && export BUF="$folder/node_modules/.bin/buf"
}

# Each sets $place to what main.mjs needs to run the client. Fails with $why.
find_kafkajs() {
  npm_folder @kafkajs/confluent-schema-registry 4.1.0 && place="$folder"
}

find_confluent-js() {
  find_buf && npm_folder @confluentinc/schemaregistry 1.10.1 && place="$folder"
}

find_python() {
  local version=2.17.0 imports='import confluent_kafka.schema_registry.protobuf, fastavro, jsonschema'
  local home="$KONTIKI_FOREIGN_CACHE/python-schemas-$version"
  place="$home/bin/python"
  find_buf || return 1
  "$place" -c "$imports" 2>/dev/null && return 0
  rm -rf "$home"
  have python3 python3 python3-venv && python3 -m venv "$home" >&2 &&
    "$place" -m pip install -q --disable-pip-version-check "confluent-kafka[avro,json,protobuf]==$version" >&2 && return 0
  why="pip cannot install it"
  return 1
}

find_franz-go() {
  place="$KONTIKI_FOREIGN_CACHE/go-schemas"
  have go golang-go || { why="there is no Go and none can be installed"; return 1; }
  (cd schemas/go && go build -o "$place" .) >&2 || { why="Go cannot fetch or build it"; return 1; }
}

found=()
for client in "$@"; do
  declare -F "find_$client" >/dev/null || { echo "there is no client $client"; exit 1; }
  if "find_$client"; then found+=("$client=$place"); else echo "skipped: schemas: $client: $why"; fi
done
[ ${#found[@]} -eq 0 ] || exec node schemas/main.mjs "${found[@]}"
