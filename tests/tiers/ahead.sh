#!/usr/bin/env bash
# What the tiers will ask for, done before they do: ahead.sh install|build
#
#   install   their lines that begin with need, as one. Before any build: a package that came later
#             might change headers under the compiler.
#   build     their lines that begin with timed_build: one build a preset, in the order in which
#             they are first needed. A tier that needs the same preset waits for it.
#
# Nothing depends on it: what fails here fails again in its tier, and is counted there.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source tools/setup.sh
source tools/build.sh
tiers=(tests/tiers/[0-9][0-9]-*.sh)

installs() { sed -n 's/^need //p' "${tiers[@]}" | tr ' ' '\n' | sort -u | xargs -r echo need; }

builds() {
  awk '/^timed_build / {
         if (!($2 in targets)) presets[++count] = $2
         for (i = 3; i <= NF; ++i) targets[$2] = targets[$2] " " $i
       }
       END { for (i = 1; i <= count; ++i) print "build " presets[i] targets[presets[i]] }' \
    "${tiers[@]}"
}

case ${1:-} in
  install) commands=$(installs) ;;
  build) commands=$(builds) ;;
  *) echo "usage: tests/tiers/ahead.sh install|build" >&2 && exit 2 ;;
esac
[ -n "$commands" ] || exit 0
while read -ra words; do
  "${words[@]}" </dev/null || exit
done <<<"$commands"
