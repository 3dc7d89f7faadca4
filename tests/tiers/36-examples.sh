#!/usr/bin/env bash
# the examples against plain Python; with Kafka Streams, DuckDB and Spark when the tier is named
source "$(dirname "$0")/lib.sh"
need build node python
engines=(--only-sql)
if is_named; then engines=(); fi
timed_build release moldau
start enrichment tests/examples/flights.py "$LOGS" enrichment "${engines[@]}"
# The engines share installations, and two JVMs are too much for two cores.
if is_named; then collect; fi
start analytics tests/examples/flights.py "$LOGS" analytics "${engines[@]}"
collect
finish
