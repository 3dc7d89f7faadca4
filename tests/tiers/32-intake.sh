#!/usr/bin/env bash
# records over HTTP, OTLP and syslog from real senders, `moldau logs`, examples/logs
source "$(dirname "$0")/lib.sh"
need build syslog node python
timed_build release moldau
for file in tests/intake/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/intake "$name."
done
start example examples/logs/run --folder "$LOGS/example" \
  --port "$(cd tests && python3 -Bc 'import ports; print(ports.free_ports(4)[0])')"
collect
finish
