#!/usr/bin/env bash
# clients through HAProxy and through an edge; all clients and outside suites when the tier is named
source "$(dirname "$0")/lib.sh"
need build java go kcat node python rust balancers
choice=()
if is_named; then
  need suites nginx
  choice=(--all)
  GROUP_SECONDS_MAX=3600
  export LIBRDKAFKA_AT_ONCE=3
fi
if ! tests/clients/build.sh >"$LOGS/build.log" 2>&1; then
  tail -n 20 "$LOGS/build.log"
  FAILED=$((FAILED + 1))
  finish
fi
timed_build release moldau
for file in tests/balancers/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/balancers \
    "${choice[@]}" "$name."
done
collect
show clients
finish
