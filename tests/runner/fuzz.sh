#!/usr/bin/env bash
# fuzz.sh TARGET SECONDS FOLDER: runs a target of build/fuzz. FOLDER gets the inputs that fail.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
target=${1:?TARGET}
corpora=("build/fuzz-corpus/$target")
# Inputs that once failed, or that reach deep, are kept in tests/fuzz/<target>/.
[ ! -d "tests/fuzz/$target" ] || corpora+=("tests/fuzz/$target")
mkdir -p "${corpora[0]}"
if [ "$target" = wire_wire_fuzz ]; then
  # The codec's target starts from an instance of every message and version.
  corpora+=("build/fuzz-seeds/$target")
  mkdir -p "${corpora[-1]}"
  build/fuzz/codec_peer seeds "${corpora[-1]}"
fi
exec "build/fuzz/$target" "${corpora[@]}" -max_total_time="${2:?SECONDS}" -seed=1 -timeout=10 \
  -rss_limit_mb=2048 -max_len=65536 -print_final_stats=1 -artifact_prefix="${3:?FOLDER}/"
