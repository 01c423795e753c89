#!/usr/bin/env bash
# Backups and tiered storage against a real S3 server from conda-forge.
#
#   s3.sh                            the quick checks of backups, on MinIO
#   s3.sh minio|seaweedfs            all checks of backups
#   s3.sh minio|seaweedfs tiered     tiered storage, with Kafka's Java client and tools, and kcat
#   s3.sh minio|seaweedfs install    only prints the path of the server
set -u
: "${KONTIKI_FOREIGN_CACHE:=${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign}"
cd "$(dirname "$0")/../../.."
export S3_SERVER="${1:-minio}" S3_ALL="${1:+yes}"
case "$S3_SERVER" in
  minio) package=minio-server=2025.01.20.14.49.07 program=minio ;;
  seaweedfs) package=seaweedfs=4.18 program=weed ;;
  *) echo "FAILED: s3: $S3_SERVER is neither minio nor seaweedfs"; exit 1 ;;
esac
folder="$KONTIKI_FOREIGN_CACHE/${package/=/-}"
export S3_PROGRAM="$folder/bin/$program"
if [ ! -x "$S3_PROGRAM" ]; then
  conda=$(command -v micromamba mamba conda | head -n 1)
  [ -n "$conda" ] || { echo "skipped: $S3_SERVER: there is no micromamba, mamba or conda to install it"; exit 0; }
  rm -rf "$folder"
  "$conda" create -q -y -p "$folder" --override-channels -c conda-forge "$package" >&2 ||
    { rm -rf "$folder"; echo "skipped: $S3_SERVER: $package cannot be installed from conda-forge"; exit 0; }
fi
case "${2:-}" in
  install) echo "$S3_PROGRAM"; exit 0 ;;
  tiered)
    cd test/harness/foreign
    . ./lib.sh
    find_jars || { echo "skipped: tiered storage: $why"; exit 0; }
    have kcat kcat || { echo "skipped: tiered storage: kcat cannot be installed"; exit 0; }
    export KONTIKI_FOREIGN_JARS="$jars" S3_CHECKS=tiered
    cd ../../.. ;;
esac
NO_COLOR=1 npx vitest run --config test/harness/foreign/s3/vitest.config.mts "${@:3}"
