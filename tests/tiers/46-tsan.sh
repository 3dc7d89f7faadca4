#!/usr/bin/env bash
# the loops and what crosses them under ThreadSanitizer; a whole node too when the tier is named
source "$(dirname "$0")/lib.sh"
need build check
timed_build tsan rt_test io_test
export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1
# For a whole node all modules are compiled a third time (decision 7).
if is_named; then
  timed_build release moldau
  timed_build tsan moldau_start
  start races tests/commands/races.py "$LOGS" build/tsan/moldau_start
else
  forbidden 1 "a whole node under load; ./test tsan builds and runs one"
fi
for half in 0 1; do
  start "io_test-$half" env GTEST_TOTAL_SHARDS=2 GTEST_SHARD_INDEX=$half build/tsan/io_test
done
start rt_test build/tsan/rt_test
collect
finish
