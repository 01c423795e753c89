#!/usr/bin/env bash
# `npm run release` of the last commit, twice, and what other programs make of the result: sha256sum, skopeo, umoci, SPDX's validator, Helm, npm. Each image is unpacked
# and runs a node in a chroot, that of the other processor with QEMU. Needs Debian 12 and root.
#
#   npm run test:release [-- FOLDER]     with a folder: checks that release, and makes none
set -u
given=${1:+$(cd "${INIT_CWD:-.}" && realpath "$1")}
cd "$(dirname "$0")/../../.."
. test/harness/foreign/lib.sh
version=$(node -p 'require("./package.json").version')
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
out=${given:-$work/first}

# passes NAME COMMAND...
passes() {
  local said
  if said=$("${@:2}" 2>&1); then echo "ok: $1"; else echo "FAILED: $1"; tail -n 20 <<<"$said"; return 1; fi
}

# With another path, umask, time zone and language.
release_elsewhere() (
  umask 077
  git clone --quiet . "$work/another clone" && cd "$work/another clone" && mkdir "$work/tmp" || exit
  TMPDIR="$work/tmp" TZ=Asia/Tokyo LC_ALL=tr_TR.UTF-8 NODE_ENV=production \
    npm run -s release -- "$work/second"
)

checksums() (
  cd "$out" && sha256sum --check --quiet --strict SHA256SUMS && [ "$(find . -type f | wc -l)" = $(($(wc -l <SHA256SUMS) + 1)) ]
)

npm_package() (
  mkdir "$work/user" && cd "$work/user" && echo '{}' >package.json &&
    npm install --no-audit --no-fund --prefer-offline "$out/npm/kontiki-$version.tgz" &&
    [[ $(node_modules/.bin/kontiki --version) = *"$version"* ]] && node -e 'require("kontiki"); require("kontiki/testing")'
)

helm() {
  node --input-type=module -e '
    const { helm, install } = await import("./test/kubernetes/chart/tools.mjs");
    install();
    process.stdout.write(await helm(...process.argv.slice(1)));' "$@"
}

chart() { # HELM_MAJOR
  local ours="$out/chart/kontiki-$version.tgz"
  helm "$1" lint --strict "$ours" && helm "$1" package deploy/chart --destination "$work" &&
    diff <(tar -tzf "$ours" | sort) <(tar -tzf "$work/kontiki-$version.tgz" | sort) &&
    diff <(helm "$1" template r "$ours") <(helm "$1" template r deploy/chart)
}

copy_keeps_digest() {
  skopeo --insecure-policy copy --all --preserve-digests --digestfile "$work/digest" "oci:$out/image:$version" "oci:$work/copy:x" &&
    grep -q "$(cat "$work/digest")" "$out/image/index.json"
}

unpack() { # ARCH
  skopeo --insecure-policy --override-os linux --override-arch "$1" copy "oci:$out/image:$version" "oci:$work/only-$1:x" &&
    umoci unpack --image "$work/only-$1:x" "$work/$1"
}

docker_archive() { # ARCH
  skopeo --insecure-policy copy "docker-archive:$out/docker/kontiki-$version-linux-$1.tar:kontiki:$version" "dir:$work/docker-$1"
}

sbom() { # ARCH
  local tools="${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign/spdx-tools-0.8.5"
  [ -x "$tools/bin/pyspdxtools" ] || { python3 -m venv "$tools" && "$tools/bin/pip" install -q spdx-tools==0.8.5; }
  "$tools/bin/pyspdxtools" --infile "$out/sbom/kontiki-$version-linux-$1.spdx.json"
}

checks() {
  if [ -z "$given" ]; then
    passes "a release is made" npm run -s release -- "$out" || return
    passes "a second one is made in another clone" release_elsewhere && passes "both have the same bytes" diff -r "$out" "$work/second"
  fi
  passes "SHA256SUMS has every file" checksums
  passes "the package installs and loads" npm_package
  for major in 3 4; do passes "Helm $major: the chart has the files of helm package, and renders as its folder does" chart $major; done
  have skopeo skopeo && have umoci umoci && have qemu-aarch64-static qemu-user-static && have ip iproute2 ||
    { echo "FAILED: skopeo, umoci, QEMU or ip cannot be installed"; return; }
  passes "skopeo copies both images and their attestations, with the same digest" copy_keeps_digest
  for arch in amd64 arm64; do
    passes "$arch: the SBOM is valid SPDX" sbom $arch
    passes "$arch: skopeo reads the archive for docker load" docker_archive $arch
    passes "$arch: umoci unpacks the image" unpack $arch &&
      passes "$arch: its default command runs a node, which returns a record and stops on SIGTERM" \
        timeout -k 5 600 unshare --mount --net --pid --fork --kill-child node test/project/release/contained.mjs "$work/$arch" $arch
  done
}

checks | tee "$work/results"
echo "$(grep -c '^ok: ' "$work/results") passed, $(grep -c '^FAILED: ' "$work/results") failed"
! grep -q '^FAILED: ' "$work/results"
