#!/usr/bin/env bash
# the client commands, bench and log dump against a live node, one kill -9 included
source "$(dirname "$0")/lib.sh"
need build check shells duckdb
timed_build release moldau
# It runs where our packages are not installed.
group linkage tests/tiers/linkage.sh "$MOLDAU"
group command_docs tools/command_docs.py --check
start commands tests/commands/run.py "$LOGS"
start admin tests/commands/admin.py "$LOGS"
start sql tests/commands/sql.py "$LOGS"
start analysts "$MOLDAU_DUCKDB_PYTHON" tests/commands/analysts.py "$LOGS"
start local_cluster tests/commands/cluster.py "$LOGS"
collect
finish
