#!/usr/bin/env bash
# README.md on a bare Debian 12: an empty root, this repository's last commit in it, and nothing
# else. ./run has to install and build all that it needs there, then the tier `walk` walks.
#
#   tests/walk/bare.sh FOLDER [MIRROR]      as root; the root is FOLDER/root, 6 GB while it runs
#
# Nothing may listen on the ports of README.md. `WALK_BARE=1 ./test walk` runs it, too.
# With EVERY_TIER=1 a plain ./test is all that is typed there; its logs stay in FOLDER/test-logs.
set -euo pipefail
folder=$(realpath -m "${1:?FOLDER}")
mirror=${2:-http://deb.debian.org/debian}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source tools/setup.sh
root=$folder/root

# Mounts are seen by this process and its children alone, and go with them: what removes the root
# afterwards cannot reach /dev.
if [ -z "${BARE_APART:-}" ]; then
  need_commands debootstrap=debootstrap git=git
  mkdir -p "$folder"
  status=0
  BARE_APART=1 unshare --mount --pid --fork --kill-child tests/walk/bare.sh "$folder" "$mirror" ||
    status=$?
  rm -rf --one-file-system "$root"
  exit "$status"
fi

rm -rf --one-file-system "$root"
echo "an empty Debian 12, from $mirror"
debootstrap --variant=minbase bookworm "$root" "$mirror" >"$folder/debootstrap.log"
# As Debian's installer writes it.
cat >"$root/etc/apt/sources.list" <<LIST
deb $mirror bookworm main
deb $mirror bookworm-updates main
deb ${mirror%/debian}/debian-security bookworm-security main
LIST
# How this machine reaches others, which is no part of Debian.
cp /etc/hosts /etc/resolv.conf "$root/etc/"
mkdir -p "$root/usr/local/share/ca-certificates"
find /usr/local/share/ca-certificates -name '*.crt' \
  -exec cp -t "$root/usr/local/share/ca-certificates" {} +
git clone -q . "$root/srv/moldau"

# Tests make mounts of their own, which needs a root that is one.
mount --bind "$root" "$root"
mount -t proc proc "$root/proc"
mount --rbind /sys "$root/sys"
mount --rbind /dev "$root/dev"
inside() {
  env -i HOME=/root TERM=dumb PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    chroot "$root" bash -c "cd /srv/moldau && $1"
}
if [ -n "${EVERY_TIER:-}" ]; then
  trap 'cp -r "$root/srv/moldau/build/test-logs" "$folder/"' EXIT
  inside ./test
else
  inside './run --build'
  inside './test walk'
fi
