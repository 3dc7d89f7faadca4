#!/usr/bin/env bash
# A bare Debian in a folder. For root only.
#
#   tests/walk/root.sh make ROOT SUITE [MIRROR]    the mirror is this machine's, unless it is named
#   tests/walk/root.sh run ROOT COMMAND            a line of bash, inside
#   tests/walk/root.sh run-offline ROOT COMMAND    the same, with a loopback of its own and no more
#
# Downloaded packages and the compiler's cache outlive the root, in $MOLDAU_CACHE/bare-SUITE.
# Mounts and processes live in namespaces of the command and end with it, so removing the root
# afterwards cannot reach /dev or those caches.
set -euo pipefail
action=${1:?make, run or run-offline} root=$(realpath -m "${2:?ROOT}")
project=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# shellcheck source=tools/setup.sh
source "$project/tools/setup.sh"

if [ -z "${BARE_APART:-}" ]; then
  apart=(--mount --propagation private --pid --fork --kill-child)
  [ "$action" != run-offline ] || apart+=(--net)
  BARE_APART=1 exec unshare "${apart[@]}" "$0" "$@"
fi

# mirror_of LABEL: where this machine's apt gets that part of Debian; nothing on another system.
mirror_of() { apt-get indextargets --format "\$(REPO_URI)" "Label: $1" | sed -n '/^http/{p;q}'; }

make_root() {
  local suite=$1 mirror=${2:-$(mirror_of Debian)} cache=$MOLDAU_CACHE/bare-$1 security
  local certificates=/usr/local/share/ca-certificates
  rm -rf --one-file-system "$root"
  mkdir -p "$root" "$cache"/{bootstrap,apt/partial,ccache}
  debootstrap --variant=minbase --cache-dir="$cache/bootstrap" "$suite" "$root" \
    ${mirror:+"$mirror"}
  security=$(mirror_of Debian-Security) || true
  [ -z "$security" ] || echo "deb $security $suite-security main" >>"$root/etc/apt/sources.list"
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/no-sync"
  # How this machine reaches others, which is no part of Debian.
  cp /etc/hosts /etc/resolv.conf "$root/etc/"
  apt-config dump Acquire::http::Proxy Acquire::https::Proxy >"$root/etc/apt/apt.conf.d/90proxy"
  mkdir -p "$root$certificates" "$root"/root/.cache/{ccache,moldau}
  [ ! -d "$certificates" ] || find "$certificates" -name '*.crt' \
    -exec cp -t "$root$certificates" {} +
  # The console's libraries come through this machine, whose npm may know a registry of its own.
  "$project/src/apps/web/embed.py" --licences >/dev/null
  cp -r "$MOLDAU_CACHE/web" "$root/root/.cache/moldau/"
}

run_inside() {
  local cache name variables=()
  cache=$MOLDAU_CACHE/bare-$(sed -n 's/^VERSION_CODENAME=//p' "$root/usr/lib/os-release")
  # Tests make mounts of their own, which needs a root that is one.
  mount --bind "$root" "$root"
  mount -t proc proc "$root/proc"
  mount --rbind /sys "$root/sys"
  mount --rbind /dev "$root/dev"
  mount --bind "$cache/apt" "$root/var/cache/apt/archives"
  mount --bind "$cache/ccache" "$root/root/.cache/ccache"
  for name in http_proxy https_proxy no_proxy; do
    [ -z "${!name:-}" ] || variables+=("$name=${!name}")
  done
  env -i HOME=/root TERM=dumb PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    "${variables[@]}" chroot "$root" bash -c "$1"
}

case $action in
  make) make_root "${3:?SUITE}" "${4:-}" ;;
  run) run_inside "${3:?COMMAND}" ;;
  run-offline) ip link set lo up && run_inside "${3:?COMMAND}" ;;
  *) echo "root.sh: unknown action '$action': use make, run or run-offline" >&2 && exit 2 ;;
esac
