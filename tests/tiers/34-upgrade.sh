#!/usr/bin/env bash
# a loaded cluster rolls from each release to this build and back; only when the tier is named
# shellcheck source=tests/tiers/lib.sh
source "$(dirname "$0")/lib.sh"
if ! is_named; then
  forbidden 54 "rolling upgrades; ./test upgrade builds the releases and runs them"
  finish
fi
need build python
timed_build release moldau
client=$(pinned_venv upgrade "$(grep '^confluent-kafka==' tests/clients/python/requirements.txt)")

# roll NAME BINARY
roll() {
  mkdir -p "$LOGS/$1"
  group "$1" env MOLDAU_RELEASED="$2" \
    "$client/bin/python" tests/cluster/run.py "$LOGS/$1" --folder tests/upgrade
  show "$1"
}

if [ -n "${MOLDAU_RELEASED:-}" ]; then
  roll rolling "$(realpath -e "$MOLDAU_RELEASED")"
  finish
fi
for release in 0.6.0 0.5.0 0.4.0 0.3.0 0.2.1 0.2.0 0.1.0; do
  if binary=$(tests/upgrade/released.sh "$release"); then
    roll "from-$release" "$binary"
  else
    cannot_run 8 "there is no binary of release $release"
  fi
done
finish
