#!/usr/bin/env bash
# real clients against live nodes: one table of all libraries; 1 GB of real input with kills
# CLIENTS_MEGABYTES=N for another size of the input: 5000 is 1 GB a codec.
source "$(dirname "$0")/lib.sh"
need build java go kcat node python rust
group verdicts tests/clients/matrix_test.py
# First, so that a build of ours that goes ahead has the time in which these wait for registries.
built=0
tests/clients/build.sh >"$LOGS/build.log" 2>&1 || built=$?
if is_named; then group go-vet go -C tests/clients/go vet ./...; fi
timed_build release moldau
if [ "$built" -eq 0 ]; then
  # Its clients mostly wait; the longest of the others goes beside it.
  start matrix tests/clients/matrix.py "$LOGS"
  for suite in stream frameworks partitions java abuse groups kcat; do
    start "$suite" tests/clients/run.py "$suite" "$LOGS" \
      --megabytes "${CLIENTS_MEGABYTES:-1000}"
  done
  start logins tests/sasl/run.py "$LOGS"
  collect
  # What they measured, each beside another; nothing asserts it but the latency beside the abuse.
  show stream partitions abuse matrix
else
  tail -n 20 "$LOGS/build.log"
  FAILED=$((FAILED + 1))
fi
finish
