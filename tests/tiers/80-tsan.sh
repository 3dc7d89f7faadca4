#!/usr/bin/env bash
# the loops and what crosses them, and a whole node under load, under ThreadSanitizer
source "$(dirname "$0")/lib.sh"
need build check
timed_build release moldau
timed_build tsan rt_test io_test moldau_start
export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1
start races tests/commands/races.py "$LOGS" build/tsan/moldau_start
start rt_test build/tsan/rt_test
start io_test build/tsan/io_test
collect
finish
