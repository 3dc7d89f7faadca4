#!/usr/bin/env bash
# Makes the Debian package and the OCI image of the release binary.
#
#   packaging/build.sh [FOLDER]      (default build/packages)
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source tools/setup.sh
source tools/build.sh
need build
build release moldau
out=$(realpath -m "${1:-build/packages}")
# A folder that the user names may hold other files, earlier releases too.
[ $# -gt 0 ] || rm -rf "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"
if ! cpack --config build/release/CPackConfig.cmake -B "$work" >"$work/cpack.log"; then
  cat "$work/cpack.log" >&2
  exit 1
fi
mv "$work"/*.deb "$out"
packaging/image.py build/release/moldau "$out"
ls -sh "$out"
