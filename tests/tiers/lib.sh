# Sourced by every tier. Gives $MOLDAU_ROOT (also the current folder), $MOLDAU (the release binary),
# $LOGS (this tier's folder for logs), need (tools/setup.sh), build (tools/build.sh), and the
# functions below.
set -euo pipefail
MOLDAU_ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$MOLDAU_ROOT"
source tools/setup.sh
source tools/build.sh
TIER=$(basename "$0" .sh | cut -c4-)
LOGS=$MOLDAU_ROOT/build/test-logs/$TIER
MOLDAU=$MOLDAU_ROOT/build/release/moldau
mkdir -p "$LOGS"
export ASAN_OPTIONS=detect_stack_use_after_return=1:strict_string_checks=1
# Memory that is given back has to be faulted in again at once.
ASAN_OPTIONS+=:allocator_release_to_os_interval_ms=-1
# A sixth of the tests' time is for remembering who allocated; run by hand, they tell 30 callers.
ASAN_OPTIONS+=:malloc_context_size=8
# Where UndefinedBehaviorSanitizer only stops the program (cmake/toolchain.cmake), this says where.
ASAN_OPTIONS+=:handle_sigill=1
export UBSAN_OPTIONS=print_stacktrace=1
PASSED=0 FAILED=0 SKIPPED=0
STARTED=()
# A program that hangs becomes one failure after this long.
GROUP_SECONDS_MAX=${GROUP_SECONDS_MAX:-900}
# How many programs `start` runs at once. A tier whose programs wait much raises it.
AT_ONCE=$(nproc)

# is_named: whether somebody asked for this tier by its name, not for all.
is_named() { [[ " ${TIERS_NAMED:-} " = *" $TIER "* ]]; }

# group NAME COMMAND...: runs a test program, its output in $LOGS/NAME.log, prints one line, counts.
# The count is the program's last `N passed, N failed[, N skipped]` line, or GoogleTest's summary; a
# program without either counts as one test, by its exit status. One that fails without a failed
# test, or takes longer than GROUP_SECONDS_MAX, counts one failure. COMMAND may also be a function
# of the tier, which nothing can end from outside: it has to run what may hang through `limited`.
group() {
  run_logged "$@"
  report "$1"
}

# start NAME COMMAND...: the same beside what follows, AT_ONCE at a time; collect waits for them
# and prints their lines in the order of their starts.
start() {
  while [ "$(jobs -rp | wc -l)" -ge "$AT_ONCE" ]; do wait -n || true; done
  run_logged "$@" &
  STARTED+=("$1")
}
collect() {
  local name
  wait
  for name in "${STARTED[@]}"; do report "$name"; done
  STARTED=()
}

# What runs beside a shell does not hear Ctrl-C: the programs are told.
trap 'for job in $(jobs -rp); do pkill -P "$job"; done; exit 130' INT TERM

log_of() { echo "$LOGS/${1//\//-}.log"; }

# Leaves the exit status and the tenths of a second beside the log.
run_logged() {
  local log status=0 begin=${EPOCHREALTIME/./}
  log=$(log_of "$1")
  shift
  local limit=(limited)
  [ "$(type -t "$1")" != function ] || limit=()
  "${limit[@]}" "$@" >"$log" 2>&1 </dev/null || status=$?
  if [ "$status" -eq 124 ] || [ "$status" -eq 137 ]; then
    echo "${log##*/}: ended by force, status $status (at most $GROUP_SECONDS_MAX s)" >>"$log"
  fi
  echo "$status $(((${EPOCHREALTIME/./} - begin) / 100000))" >"$log.status"
}

# The line of a program that has ended, and its part of the count.
report() {
  local log status took verdict=ok
  log=$(log_of "$1")
  read -r status took <"$log.status"
  count_of "$log" "$status"
  [ "${COUNT[1]}" -eq 0 ] || verdict=FAIL
  printf '  %-5s%-32s %6d passed %3d failed %3d skipped %5d.%d s\n' "$verdict" "$1" \
    "${COUNT[@]}" $((took / 10)) $((took % 10))
  if [ "$verdict" = FAIL ]; then
    failure_of "$log"
    echo "        whole log: ${log#"$MOLDAU_ROOT"/}"
  fi
  [ "${COUNT[2]}" -eq 0 ] || left_out "$1"
  PASSED=$((PASSED + COUNT[0])) FAILED=$((FAILED + COUNT[1])) SKIPPED=$((SKIPPED + COUNT[2]))
}

# Why tests of GoogleTest left themselves out. Not a failure, also where CI=true: containers often
# forbid io_uring, and then nothing here can change that.
left_out() {
  local times why
  sed -nE '/\.cc:[0-9]+: Skipped$/{n;p}' "$(log_of "$1")" | sort | uniq -c |
    while read -r times why; do echo "  !!!! NOT RUN: $why ($times tests of $1)"; done
}

# show NAME...: what programs measured, and their tables: the lines of their logs that are set in by
# five spaces.
show() {
  local name
  for name; do sed -n 's/^     /        /p' "$(log_of "$name")"; done
}

# limited COMMAND...: runs a program for at most GROUP_SECONDS_MAX. In the foreground, so that
# Ctrl-C reaches the program too.
limited() { timeout --foreground -k 10 "$GROUP_SECONDS_MAX" "$@"; }

# The number in GoogleTest's closing line of a kind, 0 without one.
gtest_count() {
  local number
  number=$(sed -nE "s/^\[  $1 *\] ([0-9]+) tests?[.,].*/\1/p" "$2" | tail -n 1)
  echo "${number:-0}"
}

# Sets COUNT=(passed failed skipped) from a log and an exit status.
count_of() {
  local log=$1 status=$2 line
  line=$(grep -E '^([[:alnum:]]+: )?[0-9]+ passed, [0-9]+ failed' "$log" | tail -n 1 || true)
  if [[ $line =~ ([0-9]+)\ passed,\ ([0-9]+)\ failed(,\ ([0-9]+)\ skipped)? ]]; then
    COUNT=("${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}" "${BASH_REMATCH[4]:-0}")
  elif grep -q '^\[==========\]' "$log"; then
    COUNT=("$(gtest_count PASSED "$log")" "$(gtest_count FAILED "$log")"
      "$(gtest_count SKIPPED "$log")")
  else
    COUNT=(1 0 0)
    [ "$status" -eq 0 ] || COUNT=(0 1 0)
  fi
  [ "$status" -eq 0 ] || [ "${COUNT[1]}" -gt 0 ] || COUNT[1]=1
}

# The lines of a log that tell most about a failure; those for show are not among them.
failure_of() {
  if grep -q '^\[  FAILED  \]' "$1"; then
    grep -aE -B 12 '^\[  FAILED  \]' "$1" | sed -n '1,40p'
  else
    sed '/^     /d' "$1" | tail -n 25
  fi | cut -c1-200 | sed 's/^/        /'
}

# cannot_run COUNT REASON: tests that lack what they need. A failure where nothing may be left out
# (CI=true), said loudly elsewhere.
cannot_run() {
  if [ "${CI:-}" = true ]; then
    echo "  FAIL $1 tests of $TIER cannot run: $2"
    FAILED=$((FAILED + $1))
  else
    forbidden "$@"
  fi
}

# forbidden COUNT REASON: tests of what the machine does not allow, as containers often do not, or
# that run only when the tier is named. Said loudly and no failure, also where CI=true.
forbidden() {
  echo "  !!!! NOT RUN: $1 tests of $TIER: $2"
  SKIPPED=$((SKIPPED + $1))
}

# binaries_of PRESET TIER: "name arguments" of each test binary that CMake registered for a tier.
binaries_of() { sed -n "s/^$2 //p" "build/$1/tests.list"; }

# run_binaries PRESET TIER: runs them; the target tier_TIER builds them. Those with most tests come
# first: they run longest, and one of those as the last would leave the other cores idle.
run_binaries() {
  local preset=$1 line
  while read -r _ line; do
    # Arguments are split on purpose: CMake wrote them as words.
    # shellcheck disable=SC2086
    start "${line%% *}" "build/$preset/"$line
  done < <(binaries_of "$preset" "$2" | while read -r line; do
    echo "$("build/$preset/${line%% *}" --gtest_list_tests </dev/null | wc -l) $line"
  done | sort -rn)
  collect
}

# timed_build PRESET TARGET...: one line; a build that fails ends the tier. Warnings are a failure.
timed_build() {
  local start=$SECONDS warnings
  if ! build "$@"; then
    FAILED=$((FAILED + 1))
    finish
  fi
  [ $((SECONDS - start)) -lt 2 ] || echo "  built $1 in $((SECONDS - start)) s"
  warnings=$(warnings_of "$@")
  if [ -n "$warnings" ]; then
    echo "  FAIL the compiler warns in build/$1:"
    sed -n '1,20s/^/        /p' <<<"$warnings"
    FAILED=$((FAILED + 1))
  fi
}

# finish: the closing line and status of a tier.
finish() {
  echo "$PASSED passed, $FAILED failed, $SKIPPED skipped"
  [ "$FAILED" -eq 0 ] || exit 1
  exit 0
}
