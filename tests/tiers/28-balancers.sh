#!/usr/bin/env bash
# clients through HAProxy and through an edge; all clients and outside suites when the tier is named
source "$(dirname "$0")/lib.sh"
need build java go kcat node python rust balancers
choice=()
if is_named; then
  need suites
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
for name in clients edge proxy check; do
  start "$name" tests/cluster/run.py "$LOGS" --folder tests/balancers "${choice[@]}" "test_$name."
done
collect
show clients
finish
