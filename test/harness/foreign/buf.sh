#!/usr/bin/env bash
# The registry's Protobuf, judged by buf and by its library for JavaScript. It needs no nodes.
set -u
cd "$(dirname "$0")"
export BUF="$KONTIKI_FOREIGN_CACHE/buf-1.76.0"
if [ ! -f "$BUF/package-lock.json" ]; then
  mkdir -p "$BUF"
  echo '{"private":true}' >"$BUF/package.json"
  npm install --prefix "$BUF" --ignore-scripts --no-audit --no-fund --loglevel=error @bufbuild/buf@1.76.0 @bufbuild/protobuf@2.17.0 >&2 ||
    { echo "skipped: buf: npm cannot install it"; exit 0; }
fi
exec node buf.mjs
