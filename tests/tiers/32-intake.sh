#!/usr/bin/env bash
# records over HTTP, OTLP and syslog from real senders, and `moldau logs`
source "$(dirname "$0")/lib.sh"
need build syslog python
timed_build release moldau
for file in tests/intake/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/intake "$name."
done
collect
finish
