#!/usr/bin/env bash
# other people's client tests against live nodes: quick ones, and all when the tier is named
source "$(dirname "$0")/lib.sh"
suites=(librdkafka kafka-go kafka-python franz-go kfake)
choice=(--quick)
if is_named; then
  suites=(librdkafka rust-rdkafka "${suites[@]:1}")
  choice=()
  need_commands cargo=cargo-web pkg-config=pkg-config
  # All of librdkafka's tests take half an hour.
  GROUP_SECONDS_MAX=5400
else
  export LIBRDKAFKA_AT_ONCE=3
fi
# All that they need, here: beside each other they would wait for apt's lock in vain.
need build go java node python suites
group judge tests/suites/judge_test.py
timed_build release moldau
# Most of them wait most of the time: one a core, each on a node of its own.
for suite in "${suites[@]}"; do
  start "$suite" tests/suites/run.py "$suite" "$LOGS" "${choice[@]}"
done
collect
# What is left out, and why.
show "${suites[@]}"
finish
