#!/usr/bin/env bash
# in the tree of ./run: tidy, unit tests, each scenario and a live cluster; only when named
# shellcheck source=tests/tiers/lib.sh
source "$(dirname "$0")/lib.sh"
# The other tiers do all of this, and more. Indented, so that ahead.sh does not build for it.
if is_named; then
  need build check shells
  start tidy tools/tidy
  start format tools/format.sh --check
  start config_keys tools/config_keys.py
  start config_docs tools/config_docs.py --check
  collect
  timed_build release moldau tier_unit
  start scenarios "$MOLDAU" sim --seeds 1..3 --jobs 1
  start admin tests/commands/admin.py "$LOGS"
  start local_cluster tests/commands/cluster.py "$LOGS"
  start command_docs tools/command_docs.py --check
  run_binaries release unit
  # 60-sim.sh says how to renew the file.
  group pinned-world grep -Fxf sim/scenario/pinned_world.txt "$LOGS/scenarios.log"
fi
finish
