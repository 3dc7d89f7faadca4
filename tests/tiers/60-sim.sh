#!/usr/bin/env bash
# brokers and clusters in virtual time: crashes and faults under seeds, planted bugs found
source "$(dirname "$0")/lib.sh"
need build check
timed_build release moldau sim_planted_test
timed_build fuzz sim_test

# worlds SCENARIO COUNT [NODES]: they keep their promises, and together reach each required mark.
worlds() {
  local log=$LOGS/worlds-$1${3:+-on-$3}.txt
  limited "$MOLDAU" sim --scenario "$1" --nodes "${3:-1}" --seeds "1..$2" >"$log" 2>&1 || true
  grep -E 'FAILED|NEVER REACHED|^  |assertion|simulation:' "$log" || true
  sed -n 's/^[0-9]* worlds, /     &/p' "$log"
  tail -n 1 "$log" | grep -E '^[0-9]+ passed, ' || echo "0 passed, 1 failed"
}

# A seed is the same world on every machine. A change of the product moves the hash; then
#   build/release/moldau sim --scenario produce-consume | grep ^seed >sim/scenario/pinned_world.txt
pinned_world() {
  diff sim/scenario/pinned_world.txt <(grep '^seed 1 ' "$LOGS/worlds-produce-consume.txt")
}

# And in every build: sim_test, under the sanitizers, says the same of some worlds of each scenario.
same_worlds() {
  local told
  told=$(grep '^seed' "$LOGS/sim_test.log" | sort) || return 1
  ! comm -23 <(echo "$told") <(sort "$LOGS"/worlds-*.txt) | grep .
}

# The planted bugs are in that test and nowhere else.
only_planted_there() {
  nm -C build/release/sim_planted_test | grep 'base::planted' || return 1
  ! nm -C "$MOLDAU" | grep 'base::planted'
}

# The longest first: while its last world has one core, the others use the rest.
start produce-consume worlds produce-consume 300
start sim_test build/fuzz/sim_test
start sim_planted_test build/release/sim_planted_test
start topics worlds topics 200
start full-disk worlds full-disk 150
start compaction worlds compaction 200
start groups worlds groups 150
start consumer-protocol worlds consumer-protocol 60
start damage worlds damage 150
start operator worlds operator 100
start cluster worlds cluster 50
start swarm worlds swarm 40
start transfers worlds transfers 20
start tier worlds tier 8
start lookups worlds lookups 20
start queue worlds queue 8
for scenario in late-produce late-end late-commit moved-coordinator aborted-read aborted-codecs \
  unclean-election swarm-transfers swarm-lookups edge-groups edge-transfers; do
  start "$scenario" worlds "$scenario" 5
done
for scenario in voter-changes isolated-leader last-replica retried-batch diverged-log \
  moving-replicas moved-leader power-loss damaged-replica damaged-snapshot one-address \
  one-address-groups one-address-transfers edge mirror merge residency returning-replica; do
  start "$scenario" worlds "$scenario" 10
done
for scenario in produce-consume groups consumer-protocol topics compaction full-disk; do
  start "$scenario-on-3" worlds "$scenario" 10 3
done
collect
show produce-consume groups topics compaction full-disk damage cluster swarm
group pinned-world pinned_world
group same-worlds same_worlds
group nothing-planted only_planted_there
finish
