#!/usr/bin/env bash
# a real node on a disk that loses power and forgets what was not synced, and on one that is full
source "$(dirname "$0")/lib.sh"
need build disks kcat
timed_build release moldau forgetful_disk
# What is mounted is seen by the test alone, and goes with it.
apart=(unshare --mount)
[ "$(id -u)" -eq 0 ] || apart+=(--map-root-user)
if ! "${apart[@]}" mount -t tmpfs tmpfs "$LOGS" 2>"$LOGS/mount.log"; then
  forbidden 9 "nobody may mount anything: a container has to be started with CAP_SYS_ADMIN"
  finish
fi
if [ -r /dev/fuse ] && [ -w /dev/fuse ]; then
  start power_loss "${apart[@]}" tests/disks/power_loss.py "$LOGS"
else
  forbidden 3 "there is no /dev/fuse that this user may open"
fi
start full_disk "${apart[@]}" tests/disks/full_disk.py "$LOGS"
collect
[ ! -e "$LOGS/power_loss.log" ] || show power_loss
finish
