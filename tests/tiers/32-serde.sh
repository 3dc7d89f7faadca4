#!/usr/bin/env bash
# Avro and JSON Schema against other libraries on generated schemas, and json-schema-test-suite
source "$(dirname "$0")/lib.sh"
need build serde
timed_build release serde_driver
if is_named; then export SERDE_SEEDS=${SERDE_SEEDS:-4000}; fi
for name in avro json_schema; do
  start "$name" "$MOLDAU_SERDE_PYTHON" -B "tests/serde/against_$name.py" build/release/serde_driver
done
collect
show json_schema
finish
