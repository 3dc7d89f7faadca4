#!/usr/bin/env bash
# a loaded cluster of Apache Kafka becomes Moldau node by node, and Kafka again; all when named
# shellcheck source=tests/tiers/lib.sh
source "$(dirname "$0")/lib.sh"
need build java
versions=(4.4.0)
names=(beside)
if is_named; then
  versions+=(4.0.2 4.3.1)
  names+=(last_replica kafka_4_4 kafka_4_0)
else
  forbidden 2 "replacing three nodes under load; ./test replace does it"
fi
for version in "${versions[@]}"; do
  tests/kafka/home.sh "$version" >>"$LOGS/home.log" 2>&1 || {
    cannot_run "${#names[@]}" "Apache Kafka's jars cannot be fetched"
    finish
  }
done
timed_build release moldau
# One at a time: each has four JVMs.
for name in "${names[@]}"; do
  group "$name" tests/cluster/run.py "$LOGS" --folder tests/replace "$name"
  show "$name"
done
finish
