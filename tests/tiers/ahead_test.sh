#!/usr/bin/env bash
# Tests what ./test does ahead of its tiers, with made-up tiers, and builds that only say so.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
passed=0 failed=0

# check NAME COMMAND...
check() {
  if "${@:2}"; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    printf 'FAIL %s\n%s\n' "$1" "$(cat events output)"
  fi
}

# tier FILE LINES
tier() { printf 'source "$(dirname "$0")/lib.sh"\n%s\nfinish\n' "$2" >"tests/tiers/$1"; }

# run_test BUILD: ./test, with these commands in the place of CMake and ninja.
run_test() {
  cp "$root/tools/build.sh" tools/
  printf 'build_alone() { echo "${TIER:-ahead} builds $*" >>events; %s; }\n' "$1" >>tools/build.sh
  : >events
  GROUP_SECONDS_MAX=60 ./test >output 2>&1 || true
}

# The command of a tier that lasts until a line is among the events.
awaiting() { echo "group g bash -c 'until grep -q \"$1\" events; do sleep 0.05; done'"; }

is_ended() { timeout 60 tail --pid="$1" -s 0.05 -f /dev/null; }

cd "$work"
mkdir -p tests/tiers tools
cp "$root/test" .
cp "$root"/tests/tiers/{lib,ahead}.sh tests/tiers/
echo 'need() { echo "${TIER:-ahead} needs $*" >>events; }' >tools/setup.sh

tier 10-first.sh "$(awaiting 'ahead is done')"
tier 20-second.sh $'need this\ntimed_build that one\ntimed_build that two'
run_test 'echo "${TIER:-ahead} is done" >>events'
check "all is installed, then built while a tier waits; each tier asks again" diff events - <<END
ahead needs this
ahead builds that one two
ahead is done
second needs this
second builds that one
second is done
second builds that two
second is done
END

tier 10-first.sh "$(awaiting 'ahead builds')"
tier 20-second.sh 'timed_build that one two'
run_test '[ -n "${TIER:-}" ] || until grep -q "waiting for" output; do sleep 0.05; done
  echo "${TIER:-ahead} is done" >>events'
check "a tier waits for the folder that is being built in" diff <(tail -n 3 events) - <<END
ahead is done
second builds that one two
second is done
END

run_test false
check "a build that fails is counted once" \
  test "$(tail -n 1 output)" = "1 passed, 1 failed, 0 skipped"

tier 10-first.sh "$(awaiting compiler)"
tier 20-second.sh $'exit\ntimed_build that'
run_test 'sleep 600 & echo "compiler $!" >>events; wait'
check "no build outlives ./test" is_ended "$(sed -n 's/^compiler //p' events)"

echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" -eq 0 ]
