#!/usr/bin/env bash
# the schema registry on live nodes: its REST API, real serializers, `moldau schema`, checked topics
source "$(dirname "$0")/lib.sh"
need build python
timed_build release moldau
all=()
if is_named; then
  need node go
  all=(--all)
fi
tests/registry/clients/python.sh >/dev/null
for file in tests/registry/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" "${all[@]}" --folder tests/registry "$name."
done
collect
finish
