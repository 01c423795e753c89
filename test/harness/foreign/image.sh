#!/usr/bin/env bash
# The image's files, run as a container engine would run them: in namespaces, with a bridge, address translation and a proxy for published ports. Needs root.
#
#   image.sh                  the default command, a compose file, Testcontainers for Node
#   image.sh compose [FILE]   all files of image/compose, or those that begin so
#   image.sh clients          five clients, from the host, another container and another machine
#   image.sh testcontainers   the Kafka modules for Node, Java and Go
set -u
cd "$(dirname "$0")"
. ./lib.sh
part="${1:-quick}"
cache="${KONTIKI_FOREIGN_CACHE:=${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign}"
export KONTIKI_FOREIGN_CACHE
skip() { echo "skipped: image: $1"; exit 0; }
namespaces=(unshare --net --mount --pid --fork --kill-child --mount-proc)
[ "$(id -u)" -eq 0 ] && "${namespaces[@]}" true 2>/dev/null || skip "it needs root, and namespaces"
have nft nftables && have ip iproute2 || skip "nft or ip is not here and cannot be installed"

if [ ! -f "$cache/image-packages/unpacked" ]; then
  rm -rf "$cache/image-packages" && mkdir -p "$cache/image-packages"
  (cd "$cache/image-packages" && apt-get update -qq && apt-get download -qq busybox-static bash-static libatomic1 &&
    for one in *.deb; do dpkg -x "$one" . || exit; done && touch unpacked) >&2 || skip "Debian's shells cannot be fetched"
fi
module="$cache/testcontainers-kafka-11.14.0"
if [ ! -f "$module/installed" ]; then
  rm -rf "$module" && mkdir -p "$module" && echo '{"private":true}' >"$module/package.json"
  (cd "$module" && npm install --ignore-scripts --no-audit --no-fund --loglevel=error @testcontainers/kafka@11.14.0 >&2 && touch installed) ||
    skip "npm cannot install @testcontainers/kafka"
fi
export NODE_MODULE="$module"
case "$part" in
  clients)
    find_jars && find_librdkafka && build_go || skip "$why"
    export JARS="$jars" PYTHON="$python" ;;
  testcontainers)
    have go golang-go && (cd image/go && go build -o "$cache/go/testcontainers" .) >&2 || skip "Go cannot build its module"
    [ -d "$cache/testcontainers-java" ] || { have mvn maven &&
      mvn -q -B -f image/java/pom.xml dependency:copy-dependencies -DoutputDirectory="$cache/testcontainers-java" >&2; } ||
      skip "Maven cannot fetch its module" ;;
esac

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# Its processes, mounts and networks all end with it.
"${namespaces[@]}" node image/main.mjs "$work" "$part" "${@:2}"
