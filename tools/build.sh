#!/usr/bin/env bash
# Configures (once) and builds a preset:   tools/build.sh PRESET [TARGET...]
# In a script:  source tools/build.sh; build PRESET [TARGET...]
#
# On a terminal ninja shows its own progress line; elsewhere each tenth of the way is one line.
# One build at a time uses a preset's folder; another one waits for it.
[ "${BASH_SOURCE[0]}" != "$0" ] || set -euo pipefail

MOLDAU_ROOT=${MOLDAU_ROOT:-$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)}

# In bash: Debian's awk reads a pipe in blocks, and the lines would come late.
show_tenths() {
  local line tenth last=0
  while IFS= read -r line; do
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || continue
    tenth=$((10 * BASH_REMATCH[1] / BASH_REMATCH[2]))
    if [ "$tenth" -gt "$last" ] && [ "${BASH_REMATCH[2]}" -gt 10 ]; then
      echo "  building $1: ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
    fi
    last=$tenth
  done
}

# An upgraded package dates its headers as they were built, often before the last build here: ninja
# then sees no change, and clang refuses the precompiled header that was made of the old ones.
remove_outdated_pch() {
  local packages=/var/lib/dpkg/info pch
  [ -d "$packages" ] || return 0
  find "$1" -name '*.pch' | while IFS= read -r pch; do
    [ -z "$(find "$packages" -name '*-dev*.list' -newer "$pch" -print -quit)" ] || rm "$pch"
  done
}

# The lock is held by descriptor 9, and so until the last compiler has ended.
build() {
  local preset=$1 seconds=1 step
  mkdir -p "$MOLDAU_ROOT/build"
  {
    until flock --wait "$seconds" 9; do
      # 1 is for the time being over; a file system without locks has to do without.
      [ $? -eq 1 ] || break
      step=$(sed -nE 's|^\[([0-9]+)/([0-9]+)\].*|: \1 of \2|p' \
        "$MOLDAU_ROOT/build/$preset/build.log" 2>/dev/null | tail -n 1) || true
      echo "  waiting for a build of $preset that is under way$step"
      seconds=30
    done
    build_alone "$@"
  } 9>"$MOLDAU_ROOT/build/$preset.lock"
}

build_alone() {
  local preset=$1 folder=$MOLDAU_ROOT/build/$1
  shift
  local log=$folder/build.log home
  home=$(sed -n 's/^CMAKE_HOME_DIRECTORY:INTERNAL=//p' "$folder/CMakeCache.txt" 2>/dev/null || true)
  if [ -n "$home" ] && ! [ "$home" -ef "$MOLDAU_ROOT" ]; then
    echo "build: $folder was configured in $home: configured anew" >&2
    rm -rf "$folder"
  fi
  mkdir -p "$folder"
  if ! [ -f "$folder/build.ninja" ]; then
    if ! (cd "$MOLDAU_ROOT" && cmake --preset "$preset") >"$log" 2>&1; then
      tail -n 30 "$log" >&2
      return 1
    fi
  fi
  remove_outdated_pch "$folder"
  if [ -t 1 ]; then
    NINJA_STATUS="[%f/%t, %es] " ninja -C "$folder" "$@"
    return
  fi
  if ! NINJA_STATUS="[%f/%t] " ninja -C "$folder" "$@" 2>&1 | tee "$log" |
    show_tenths "$preset"; then
    grep -A 30 -m 3 -E '^(FAILED|ninja: error|.*error:)' "$log" >&2 || tail -n 30 "$log" >&2
    echo "build: $preset failed; the whole output is in ${log#"$MOLDAU_ROOT"/}" >&2
    return 1
  fi
}

if [ "${BASH_SOURCE[0]}" = "$0" ]; then
  [ $# -gt 0 ] || {
    echo "usage: tools/build.sh PRESET [TARGET...]" >&2
    exit 2
  }
  build "$@"
fi
