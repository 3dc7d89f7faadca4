#!/usr/bin/env bash
# Prints the path of a release's binary, which is built from the git history once and kept in
# $MOLDAU_CACHE:   released.sh VERSION
set -euo pipefail
case ${1:-} in
  0.1.0) COMMIT=1c967502342da0828a51e7a34f05c32e7ea3a297 ;;
  0.2.0) COMMIT=b5d68b38900fae9952ad295ac4247ed6b37b5b12 ;;
  0.2.1) COMMIT=19e3421d773e5f5a98e313495efdba3254f1ced6 ;;
  0.3.0) COMMIT=5a91cc4de5e2de5f999f36e7de7ce071f11f3b46 ;;
  0.4.0) COMMIT=5841f41a7fd467c30ca9d03a6039d3d864001337 ;;
  0.5.0) COMMIT=b46eaf4f964e4548141cae852881239ecb18f8d1 ;;
  0.6.0) COMMIT=7b8dc9ff319c3db8525a3b4b3f467b0e4c9f83bc ;;
  *) echo "usage: tests/upgrade/released.sh VERSION, from 0.1.0 to 0.6.0" >&2 && exit 2 ;;
esac
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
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
