#!/usr/bin/env bash
# The earlier Moldau that wrote the directories in earlier/:   earlier.sh [--build | COMMIT]
#
#   without arguments    prints its binary, if it was built here
#   with --build         builds it, in ten minutes, unless it was
#   with COMMIT          builds that one, and writes the directories anew with it
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../../tools/setup.sh

binary_of() { echo "$MOLDAU_CACHE/moldau-$1"; }

build_commit() {
  local tree=$MOLDAU_CACHE/moldau-$1.tree
  [ ! -x "$(binary_of "$1")" ] || return 0
  mkdir -p "$MOLDAU_CACHE"
  git worktree add --force --detach "$tree" "$1" >&2
  "$tree/run" --build >&2
  cp "$tree/build/release/moldau" "$(binary_of "$1")"
  git worktree remove --force "$tree"
}

if [ $# -eq 0 ]; then
  binary=$(binary_of "$(cat earlier/commit)")
  [ ! -x "$binary" ] || echo "$binary"
  exit
fi
if [ "$1" = --build ]; then
  build_commit "$(cat earlier/commit)"
  exit
fi
commit=$(git rev-parse --verify "$1^{commit}")
build_commit "$commit"
need java kcat
PYTHONPATH=../../.. python3 earlier.py "$(binary_of "$commit")" "$(../home.sh 4.4.0)" "$commit"
