#!/usr/bin/env bash
# the blocks of the pages on clusters, security and patterns as written, on a private network
source "$(dirname "$0")/lib.sh"
need build network balancers kcat syslog
probe=$(tests/manual/run.py "$LOGS" --probe)
read -r count reason <<<"$probe"
if [ -n "$reason" ]; then
  forbidden "$count" "$reason"
  finish
fi
timed_build release moldau
group recipes tests/manual/run.py "$LOGS"
finish
