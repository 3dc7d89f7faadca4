#!/usr/bin/env bash
# README.md on a bare Debian 12: an empty root, this repository's last commit in it, and nothing
# else. ./run has to install and build all that it needs there, then the tier `walk` walks.
#
#   tests/walk/bare.sh FOLDER [MIRROR]      as root; the root is FOLDER/root, 6 GB while it runs
#
# Nothing may listen on the ports of README.md. `WALK_BARE=1 ./test walk` runs it, too.
# With EVERY_TIER=1 .ci/run is all that is typed there; its logs stay in FOLDER/test-logs.
set -euo pipefail
folder=$(realpath -m "${1:?FOLDER}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source tools/setup.sh
root=$folder/root

need_commands debootstrap=debootstrap git=git python3=python3
mkdir -p "$folder"
trap '[ -z "${EVERY_TIER:-}" ] || cp -r "$root/srv/moldau/build/test-logs" "$folder/" || true
  rm -rf --one-file-system "$root"' EXIT
tests/walk/root.sh make "$root" bookworm "${2:-}" >"$folder/debootstrap.log"
git clone -q . "$root/srv/moldau"

inside() { tests/walk/root.sh run "$root" "cd /srv/moldau && $1"; }
if [ -n "${EVERY_TIER:-}" ]; then
  inside .ci/run
else
  inside './run --build'
  inside './test walk'
fi
