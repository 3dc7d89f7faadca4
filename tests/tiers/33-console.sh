#!/usr/bin/env bash
# the web console in Chromium, and its API; pictures and 10,000 topics when the tier is named
source "$(dirname "$0")/lib.sh"
need build browser
choice=()
if is_named; then choice=(--all); fi
timed_build release moldau
run=("$MOLDAU_BROWSER/bin/python" tests/cluster/run.py "$LOGS" --folder tests/console
  "${choice[@]}")
for name in pages api secured data; do start "$name" "${run[@]}" "test_$name."; done
collect
# It measures, so nothing runs beside it.
group scale "${run[@]}" test_scale.
show scale
finish
