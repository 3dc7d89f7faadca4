#!/usr/bin/env bash
# The binaries of releases, in $MOLDAU_CACHE.
#
#   released.sh VERSION   prints the path of its binary. One that was not kept is built from git.
#   released.sh --keep    keeps build/release/moldau under HEAD's commit, which may become a release
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
source tools/setup.sh
RELEASES=tests/upgrade/releases.txt
# Other branches may pass CI before releases.txt names a commit.
UNRELEASED_KEPT_MAX=4

# lock_home COMMIT: sets `home`, and holds its lock until the script ends.
lock_home() {
  home=$MOLDAU_CACHE/released-${1:0:8}
  mkdir -p "$home"
  exec 8>"$home/lock"
  flock 8
}

# The tests take any file of this name for a whole binary.
store() {
  cp "$1" "$home/moldau.part"
  sync "$home/moldau.part"
  mv "$home/moldau.part" "$home/moldau"
}

remove_oldest_unreleased() {
  local folder count=0
  while read -r _ folder; do
    if grep -q "^[0-9.]* ${folder##*-}" "$RELEASES"; then continue; fi
    count=$((count + 1))
    # A newer checkout may be building a release that this one does not know.
    [ "$count" -le "$UNRELEASED_KEPT_MAX" ] || flock -n -E 0 "$folder/lock" rm -rf "$folder"
  done < <(find "$MOLDAU_CACHE/" -maxdepth 1 -name 'released-????????' -printf '%T@ %p\n' |
    sort -rn)
}

keep() {
  local changes
  if ! [ -e .git ] || ! changes=$(git status --porcelain -unormal) || [ -n "$changes" ]; then
    echo "upgrade: the binary is not kept, because this is no clean checkout of a commit" >&2
    return
  fi
  # The binary may be that of an earlier commit. After ./test this compiles nothing.
  tools/build.sh release moldau >&2
  lock_home "$(git rev-parse HEAD)"
  store build/release/moldau
  remove_oldest_unreleased
  echo "upgrade: kept $home/moldau" >&2
}

# The preset stays `release`, because only that one shares precompiled headers between modules.
# clang refuses such a header in a unit with an -O1 of its own, so every level is replaced.
turn_optimisation_off() {
  find "$1" \( -name '*.cmake' -o -name CMakeLists.txt \) \
    -exec sed -i -E 's/-O[1-3sz]\b/-O0/g; s/-g[1-3]\b/-g0/g' {} +
  # Warnings cost time.
  echo 'add_compile_options(-w)' >>"$1/cmake/toolchain.cmake"
}

build_release() {
  local commit=$1 tree=$home/source
  if ! git cat-file -e "$commit^{commit}"; then
    echo "upgrade: this checkout lacks commit $commit: run git fetch --unshallow," \
      "or name a binary of it in MOLDAU_RELEASED" >&2
    exit 1
  fi
  echo "upgrade: building ${commit:0:8} without optimisation in $home" >&2
  # The objects of an interrupted build stay in ccache, so its tree can go.
  trap 'rm -rf "$home/source"' EXIT
  rm -rf "$tree"
  mkdir "$tree"
  git archive "$commit" | tar -x -C "$tree"
  need_commands npm=npm
  turn_optimisation_off "$tree"
  MOLDAU_ROOT=$tree "$tree/tools/build.sh" release moldau >&2
  store "$tree/build/release/moldau"
}

if [ "${1:-}" = --keep ]; then
  keep
  exit
fi
commit=$(sed -n "s/^${1:-none} //p" "$RELEASES")
if [ -z "$commit" ]; then
  echo "usage: tests/upgrade/released.sh --keep | VERSION, one of $RELEASES" >&2
  exit 2
fi
lock_home "$commit"
[ -x "$home/moldau" ] || build_release "$commit"
echo "$home/moldau"
