#!/usr/bin/env bash
# TLS against live nodes: stores, refusals, new certificates, secured clusters
source "$(dirname "$0")/lib.sh"
need build java kcat
choice=()
if is_named; then choice=(--all); fi
timed_build release moldau
for file in tests/security/test_*.py; do
  name=$(basename "$file" .py)
  start "${name#test_}" tests/cluster/run.py "$LOGS" --folder tests/security "${choice[@]}" "$name."
done
collect
finish
