#!/usr/bin/env bash
# Compiles through ccache so that clones and build folders share what is compiled:
#   ccache.sh PROJECT_FOLDER COMPILER ARGUMENT...
# ccache makes most paths relative by itself. Left over are the paths that CMake writes into unity
# files and gives to clang for the precompiled header, and the header itself, which is full of them:
# what uses it is looked up by a checksum of what went into it, left beside it as NAME.pch.sum.
# The compiler's warnings stay beside the object as NAME.o.warnings, where the tests read them.
set -euo pipefail
root=$1
shift
export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1
export CCACHE_SLOPPINESS=pch_defines,time_macros
# Without this, each miss runs the preprocessor before the compiler.
export CCACHE_DEPEND=1
# The compiler's heap in large pages, grown in large steps, with more freed blocks at hand: an
# eighth of its time (decision 7).
GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864
export GLIBC_TUNABLES+=:glibc.malloc.tcache_count=4000

previous=
for argument in "$@"; do
  case $previous in
    -o) output=$argument ;;
    -MF) headers=$argument ;;
  esac
  previous=$argument
done

record_warnings() {
  local status=0
  "$@" 2>"$output.warnings" || status=$?
  cat "$output.warnings" >&2
  return "$status"
}

if [[ " $* " == *" -emit-pch "* ]]; then
  record_warnings "$@"
  # The first line of the dependencies names the header itself.
  sed -e 1d -e 's/ \\$//' "$headers" | xargs cat | sed "s|$root/||g" | sha256sum >"$output.sum"
  exit
fi

up=$(realpath --relative-to=. "$root")
arguments=()
for argument in "$@"; do
  case $argument in
    "$root"/*/cmake_pch.hxx)
      near=$up/${argument#"$root"/}
      # This file names the clone, and the checksum covers it. clang lists it under both paths.
      export CCACHE_IGNOREHEADERS=$near:${argument#"$PWD"/}
      argument=$near
      ;;
    "$root"/*/Unity/unity_*)
      near=${argument%/*}/near_${argument##*/}
      sed "s|\"$root/|\"|" "$argument" >"$near"
      # From version 1.12 on, ninja repeats a command whose input is younger than its start.
      touch -r "$argument" "$near"
      arguments+=("-I$up")
      argument=$near
      ;;
  esac
  arguments+=("$argument")
done
record_warnings ccache "${arguments[@]}"
