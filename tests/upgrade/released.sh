#!/usr/bin/env bash
# Prints the path of a release's binary, which is built from the git history once and kept in
# $MOLDAU_CACHE:   released.sh VERSION
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
COMMIT=$(sed -n "s/^${1:-none} //p" tests/upgrade/releases.txt)
if [ -z "$COMMIT" ]; then
  echo "usage: tests/upgrade/released.sh VERSION, one of tests/upgrade/releases.txt" >&2
  exit 2
fi
source tools/setup.sh
home=$MOLDAU_CACHE/released-${COMMIT:0:8}
mkdir -p "$home"
exec 8>"$home/lock"
flock 8
if ! [ -x "$home/moldau" ]; then
  if ! git cat-file -e "$COMMIT^{commit}"; then
    echo "upgrade: this checkout lacks commit $COMMIT: run git fetch --unshallow," \
      "or name a binary of it in MOLDAU_RELEASED" >&2
    exit 1
  fi
  echo "upgrade: building ${COMMIT:0:8} in $home" >&2
  mkdir -p "$home/source"
  git archive "$COMMIT" | tar -x -C "$home/source"
  need_commands npm=npm
  if [ "$MOLDAU_SYSTEM" != bookworm ]; then
    # That release finds only the libraries of Debian 12, and stops at a warning.
    cp cmake/dependencies.cmake "$home/source/cmake/"
    cp src/platform/base/fmt_library.cc "$(find "$home/source/src" -name fmt_library.cc)"
    sed -i 's/ -Werror$//' "$home/source/cmake/toolchain.cmake"
  fi
  MOLDAU_ROOT=$home/source "$home/source/tools/build.sh" release moldau >&2
  mv "$home/source/build/release/moldau" "$home/moldau"
  rm -rf "$home/source"
fi
echo "$home/moldau"
