#!/usr/bin/env bash
# share groups with real clients; when named, also kills, one address, an edge, ACLs and limits
source "$(dirname "$0")/lib.sh"
need build java go kcat node python rust
choice=()
if is_named; then
  need balancers
  choice=(--all)
fi
if ! tests/clients/build.sh >"$LOGS/build.log" 2>&1; then
  tail -n 20 "$LOGS/build.log"
  FAILED=$((FAILED + 1))
  finish
fi
timed_build release moldau
for file in tests/queues/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/queues "${choice[@]}" "$name."
done
collect
finish
