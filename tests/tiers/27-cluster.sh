#!/usr/bin/env bash
# clusters of real processes under kill -9 and SIGSTOP; more of them when the tier is named
source "$(dirname "$0")/lib.sh"
need build java go kcat node python rust
choice=()
if is_named; then
  choice=(--all)
  GROUP_SECONDS_MAX=1800
fi
if ! tests/clients/build.sh >"$LOGS/build.log" 2>&1; then
  tail -n 20 "$LOGS/build.log"
  FAILED=$((FAILED + 1))
  finish
fi
timed_build release moldau
for file in tests/cluster/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" "${choice[@]}" "$name."
done
if is_named; then
  start sixteen-loops env CLUSTER_LOOPS=16 tests/cluster/run.py "$LOGS/sixteen-loops" \
    test_failover.test_rolling_restart test_kill_of_all_nodes_at_once test_copiers_on_three_nodes \
    test_a_group_carries_on test_every_node_has_each_acknowledged_value
fi
collect
finish
