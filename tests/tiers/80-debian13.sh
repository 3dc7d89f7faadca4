#!/usr/bin/env bash
# the Dockerfile, ./run and ./test quick of the last commit on a bare Debian 13; only when named
# shellcheck source=tests/tiers/lib.sh
source "$(dirname "$0")/lib.sh"
if ! is_named; then
  forbidden 6 "a bare Debian 13; ./test debian13 makes one and builds there"
  finish
fi
if [ "$(id -u)" -ne 0 ] || ! unshare --mount --net true; then
  forbidden 6 "debootstrap and chroot need root, with the right to make namespaces"
  finish
fi
need_commands debootstrap=debootstrap git=git ip=iproute2 python3=python3
GROUP_SECONDS_MAX=5400
root=$LOGS/root
git clone --quiet --depth 1 "file://$MOLDAU_ROOT" "$LOGS/clone"

# step NAME run|run-offline COMMAND: in the Dockerfile's copy of the clone. Its ./run --build is the
# only build of the product.
step() { group "$1" tests/walk/root.sh "$2" "$root" "cd /src && $3"; }
objects() { find "$root/src/build/release" -name '*.o' -printf '%T@ %P\n' | sort; }

group debootstrap tests/walk/root.sh make "$root" trixie
[ "$FAILED" -gt 0 ] || group dockerfile tests/walk/dockerfile.py "$LOGS/clone" "$root"
if [ -x "$root/src/build/release/moldau" ]; then
  objects >"$LOGS/objects-before"
  step run run-offline 'tests/walk/serves.sh build/release/moldau ./run'
  step quick run './test quick'
  step package run \
    'packaging/build.sh && tests/packages/linked.py build/release build/packages/*.deb'
  objects | comm -23 "$LOGS/objects-before" - >"$LOGS/objects-again"
  group compiled-once diff /dev/null "$LOGS/objects-again"
fi
if [ "$FAILED" -eq 0 ]; then
  rm -rf --one-file-system "$root" "$LOGS/clone"
else
  echo "  the root is kept: tests/walk/root.sh run $root 'cd /src && ./test quick'"
fi
finish
