#!/usr/bin/env bash
# mirrors, merges and residency between live clusters; from Apache Kafka when the tier is named
source "$(dirname "$0")/lib.sh"
need build python
choice=()
if is_named; then
  need java balancers
  choice=(--all)
fi
timed_build release moldau
for file in tests/links/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/links "${choice[@]}" "$name."
done
collect
finish
