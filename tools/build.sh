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

# pch_checksum FOLDER PCH: of the compiler and the headers that a precompiled header is made of.
pch_checksum() (
  cd "$1" || exit
  {
    "$(sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' CMakeCache.txt)" --version || true
    ninja -t deps "$2" | sed -n 's/^    //p' | xargs -rd '\n' cat || true
  } 2>/dev/null | cksum
)

# An upgraded package dates its headers as they were built, often before the last build here: ninja
# then sees no change, and clang refuses the precompiled header that was made of the old ones.
# Every object depends on that header, so it goes only when the content of its inputs has changed.
# The first call after a header was built notes that content.
remove_outdated_pch() {
  local pch
  find "$1" -name '*.pch' -printf '%P\n' | while IFS= read -r pch; do
    if [ "$1/$pch" -nt "$1/$pch.inputs" ]; then
      pch_checksum "$1" "$pch" >"$1/$pch.inputs"
    elif [ "$(pch_checksum "$1" "$pch")" != "$(cat "$1/$pch.inputs")" ]; then
      rm "$1/$pch"
    fi
  done
}

# warnings_of PRESET TARGET...: what the compiler warned of when it built them, now or earlier.
warnings_of() (
  cd "$MOLDAU_ROOT/build/$1" 2>/dev/null || exit 0
  ninja -t commands "${@:2}" | sed -nE 's/.* -o ([^ ]+) -c .*/\1.warnings/p' |
    xargs -r grep -sh 'warning: ' | sort -u || true
)

# As ninja chooses, but within the memory: a container's virtual machine has little for its cores.
compilers_at_once() {
  local by_cores=$(($(nproc) + 2)) by_memory
  by_memory=$(awk '/^MemTotal:/ { print int($2 / 1500000) }' /proc/meminfo)
  [ "${by_memory:-0}" -ge 1 ] || by_memory=1
  echo "${CMAKE_BUILD_PARALLEL_LEVEL:-$((by_memory < by_cores ? by_memory : by_cores))}"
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
  # CMake reads CXX only once. Without CXX a folder keeps the compiler that it has.
  if [ -n "${CXX:-}" ] && [ "$CXX" != "$(cat "$folder/CXX" 2>/dev/null)" ]; then
    rm -f "$folder/build.ninja"
  fi
  mkdir -p "$folder"
  if ! [ -f "$folder/build.ninja" ]; then
    if ! (cd "$MOLDAU_ROOT" && cmake --fresh --preset "$preset") >"$log" 2>&1; then
      tail -n 30 "$log" >&2
      return 1
    fi
    echo "${CXX:-}" >"$folder/CXX"
  fi
  local status=0
  remove_outdated_pch "$folder"
  run_ninja "$preset" -j "$(compilers_at_once)" "$@" || status=$?
  remove_outdated_pch "$folder"
  return "$status"
}

run_ninja() {
  local preset=$1 folder=$MOLDAU_ROOT/build/$1 log=$MOLDAU_ROOT/build/$1/build.log
  shift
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
