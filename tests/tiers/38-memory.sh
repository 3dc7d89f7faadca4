#!/usr/bin/env bash
# nodes and edges as if in 256 MB, with their limits driven to the end; more when the tier is named
source "$(dirname "$0")/lib.sh"
need build
choice=()
if is_named; then choice=(--all); fi
timed_build release moldau
for file in tests/memory/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" "${choice[@]}" --folder tests/memory "$name."
done
collect
finish
