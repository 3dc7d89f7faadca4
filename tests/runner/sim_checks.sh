#!/usr/bin/env bash
# sim_checks.sh CHECK [ARGUMENT...]: one of the checks below, of the simulator itself.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
moldau=build/release/moldau logs=build/test-logs/sim

case ${1:?CHECK} in
  pinned_world)
    # A seed is the same world on every machine.
    world() { "$moldau" sim --scenario produce-consume | grep ^seed; }
    if ! world | diff sim/scenario/pinned_world.txt -; then
      echo "A change of the product moves the hash. If there was one, renew the file:"
      echo "  $moldau sim --scenario produce-consume | grep ^seed >sim/scenario/pinned_world.txt"
      exit 1
    fi
    ;;
  every_scenario)
    # ./test reads the scenarios from the source. One that it does not see would never run.
    known=$("$moldau" sim --help | grep -A 3 -e '--scenario' | grep -om 1 '{.*}' | tr -s '{,}' '\n')
    diff <(grep . <<<"$known" | sort) <(printf '%s\n' all "${@:2}" | sort)
    ;;
  same_worlds)
    # And in every build: sim_test says the same of its worlds under the sanitizers.
    grep -q '^seed' "$logs/sim_test.log"
    diff <(grep '^seed' "$logs/sim_test.log" | sort) <(grep '^seed' "$logs/sanitized.log" | sort)
    ;;
  only_planted_there)
    nm -C build/release/sim_planted_test | grep 'base::planted'
    if nm -C "$moldau" | grep 'base::planted'; then exit 1; fi
    ;;
  *) echo "sim_checks.sh: no check '$1'" >&2 && exit 2 ;;
esac
