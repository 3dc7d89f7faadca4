#!/usr/bin/env bash
# serves.sh MOLDAU COMMAND...: the command starts a node on port 9092, a record goes in and out, and
# SIGTERM ends the node. It is meant for a network namespace (root.sh run-offline).
set -euo pipefail
START_SECONDS_MAX=120
moldau=${1:?MOLDAU}
"${@:2}" &
node=$!
trap 'kill "$node" 2>/dev/null || true' EXIT
until (: </dev/tcp/127.0.0.1/9092) 2>/dev/null; do
  if ! kill -0 "$node" || [ "$SECONDS" -gt "$START_SECONDS_MAX" ]; then
    echo "${*:2} has not opened port 9092" >&2
    exit 1
  fi
  sleep 0.2
done
"$moldau" topic create hello --partitions 3
echo world | "$moldau" produce hello
"$moldau" consume hello --from beginning --exit | diff - <(echo world)
kill "$node"
wait "$node"
