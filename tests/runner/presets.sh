#!/usr/bin/env bash
# presets.sh FOLDER PRESET...: each of these presets, which CI does not build, can be configured
# without a warning, and is one for `cmake --workflow`, too. FOLDER is for what that makes.
set -euo pipefail
folder=${1:?FOLDER}
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
passed=0 failed=0

names() { cmake --list-presets="$1" | sed -nE 's/^  "([^"]+)".*/\1/p'; }
configures() {
  cmake --preset "$1" -B "$folder/$1" >"$folder/$1.log" 2>&1 &&
    ! grep -i 'warning' "$folder/$1.log" >&2 && [ -f "$folder/$1/build.ninja" ]
}

mkdir -p "$folder"
workflows=$(names workflow)
for preset in "${@:2}"; do
  if configures "$preset" && grep -qx "$preset" <<<"$workflows"; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAIL preset $preset"
    tail -n 20 "$folder/$preset.log"
  fi
  rm -rf "${folder:?}/$preset"
done
echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
