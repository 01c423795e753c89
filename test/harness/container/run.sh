#!/usr/bin/env bash
# Runs the image under Podman with runc. Needs root on Debian 12, and a build. No image is pulled.
#
#   run.sh               both parts
#   run.sh release       makes the release image of the work tree, and runs docs/start/docker.md and deploy/compose.yaml
#   run.sh dockerfile    builds deploy/Dockerfile on locally made base images, and runs the page's single nodes
set -eu
fail() { echo "the image cannot be tested: $1" >&2; exit 1; }
for part; do [[ $part =~ ^(release|dockerfile)$ ]] || { sed -n '2,6s/^# \?//p' "$0" >&2; exit 2; }; done
[ $# -gt 0 ] || set -- release dockerfile
cd "$(dirname "$0")/../../.."

namespaces=(unshare --mount --pid --fork --kill-child --mount-proc)
[ "$(id -u)" -eq 0 ] && "${namespaces[@]}" --net true || fail "it needs root on Linux, and permission to create namespaces"
[ -f dist/main.js ] || fail "there is no build: npm run build"

missing=()
for package in podman runc netavark aardvark-dns iptables iproute2 slirp4netns docker-compose mmdebstrap kcat; do
  # A program from another source is kept: Debian's runc would remove an installed Docker engine.
  command -v "$package" >/dev/null || dpkg -s "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
done
if [ ${#missing[@]} -gt 0 ]; then
  apt-get update -qq || true # the existing lists may be sufficient
  apt-get install -y -qq -o DPkg::Lock::Timeout=600 --no-install-recommends --no-remove "${missing[@]}" >/dev/null ||
    fail "install Debian's packages ${missing[*]}"
fi

# All processes, mounts and networks end with the namespaces, even after a failure. Only files and cgroups remain.
work=$(mktemp -d)
clean_up() {
  set +e
  if [ -n "$(jobs -pr)" ]; then
    kill -KILL $(cat "/proc/$!/task/$!/children") # the namespace's first process; unshare returns when all have ended
    wait
  fi
  for id in $(ls "$work/var/lib/containers/storage/overlay-containers" 2>/dev/null); do
    rmdir /sys/fs/cgroup/{,*/}"libpod_parent/libpod-$id" 2>/dev/null
  done
  rmdir /sys/fs/cgroup/{,*/}libpod_parent/{conmon,} 2>/dev/null # fails if another Podman uses them
  rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 130' INT TERM HUP
"${namespaces[@]}" bash -c 'node "$@"; exit' init test/harness/container/main.mjs "$work" "$@" & # bash reaps orphans
wait $!
