#!/usr/bin/env bash
# the Debian package, installed into a root of its own, and the container image, unpacked
source "$(dirname "$0")/lib.sh"
need build service
timed_build release moldau
as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo -n)
if ! "${as_root[@]}" true; then
  cannot_run 21 "chroot is for root, and sudo wants a password"
elif packaging/build.sh "$LOGS/packages" >"$LOGS/build.log" 2>&1; then
  group packages "${as_root[@]}" tests/packages/run.py "$LOGS/packages" "$LOGS"
else
  tail -n 20 "$LOGS/build.log"
  FAILED=$((FAILED + 1))
fi
finish
