#!/usr/bin/env bash
# debian13.sh FOLDER, as root: the Dockerfile, ./run and ./test quick of the last commit on a bare
# Debian 13. FOLDER gets a log of each step, and keeps the root after a failure.
set -euo pipefail
folder=$(realpath "${1:?FOLDER}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
root=$folder/root passed=0

# step NAME COMMAND...: the later steps rest on it, so a failure is the end.
step() {
  if ! "${@:2}" >"$folder/$1.log" 2>&1; then
    tail -n 25 "$folder/$1.log"
    echo "FAIL $1. The root is kept: tests/walk/root.sh run $root 'cd /src && ./test quick'"
    echo "$passed passed, 1 failed"
    exit 1
  fi
  echo "ok   $1"
  passed=$((passed + 1))
}

# inside run|run-offline COMMAND: in the Dockerfile's copy of the clone. Its ./run --build is the
# only build of the product.
inside() { tests/walk/root.sh "$1" "$root" "cd /src && $2"; }
objects() { find "$root/src/build/release" -name '*.o' -printf '%T@ %P\n' | sort; }

git clone --quiet --depth 1 "file://$PWD" "$folder/clone"
step debootstrap tests/walk/root.sh make "$root" trixie
step dockerfile tests/walk/dockerfile.py "$folder/clone" "$root"
objects >"$folder/objects-before"
step run inside run-offline 'tests/walk/serves.sh build/release/moldau ./run'
step quick inside run './test quick'
step package inside run \
  'packaging/build.sh && tests/packages/linked.py build/release build/packages/*.deb'
objects | comm -23 "$folder/objects-before" - >"$folder/objects-again"
step compiled-once diff /dev/null "$folder/objects-again"
rm -rf --one-file-system "$root" "$folder/clone"
echo "$passed passed, 0 failed"
