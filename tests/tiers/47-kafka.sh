#!/usr/bin/env bash
# beside Apache Kafka: the same answers, its tools and ours, one directory to and fro, a comparison
source "$(dirname "$0")/lib.sh"
need build check kcat java shells
group table tests/bench/table_test.py
group judge tests/kafka/tools/judge_test.py
# Directories come from these; tools and clients are those of 4.3.1, the comparisons' broker is the
# newest.
versions=(4.0.2 4.3.1 4.4.0)
choice=(--quick)
if is_named; then
  versions=(4.0.2 4.1.2 4.2.2 4.3.1 4.4.0)
  choice=()
else
  forbidden 2 "directories of Apache Kafka 4.1 and 4.2; ./test kafka takes them too"
  forbidden 10 "most rows of the comparison on Apache Kafka's side; ./test kafka tries all"
fi
homes=()
for version in "${versions[@]}"; do
  homes+=("$(tests/kafka/home.sh "$version" 2>>"$LOGS/home.log" | tail -n 1)") || {
    cannot_run 553 "Apache Kafka's jars cannot be fetched"
    finish
  }
done
home=${homes[-2]} newest=${homes[-1]}
timed_build release moldau differential
if is_named; then group earlier-build tests/kafka/directory/earlier.sh --build; fi
earlier=$(tests/kafka/directory/earlier.sh)
[ -n "$earlier" ] || forbidden 2 "the way back to an earlier Moldau; ./test kafka builds one"
group allowed tests/kafka/differential/allowed_test.py build/release/differential
# They wait half of their time, for timeouts and for brokers to stop. The longest come first.
AT_ONCE=$((AT_ONCE + 1))
MOLDAU_EARLIER=$earlier start directory \
  tests/kafka/directory/to_and_fro.py "$MOLDAU" "$LOGS" "$(IFS=: && echo "${homes[*]}")"
start crashes tests/kafka/directory/crashes.py "$MOLDAU" "$home" "$LOGS"
start differential tests/kafka/differential/run.py "$MOLDAU" build/release/differential \
  "$newest" "$LOGS"
# Whether each row gives figures, not which: two seconds a row, beside the others.
start bench-smoke tests/bench/smoke.py "$MOLDAU" "$LOGS" "${choice[@]}"
start tools tests/kafka/tools/run.py "$MOLDAU" "$newest" "$home" "$LOGS"
start refusals tests/kafka/refusals/run.py "$MOLDAU" "$newest" "$home" "$LOGS"
start commands tests/commands/on_kafka.py "$LOGS" "$newest"
start cleaners tests/kafka/directory/cleaners.py "$MOLDAU" "$newest" "$LOGS" --seed 6
start fresh tests/kafka/directory/fresh.py "$MOLDAU" "$home" "$LOGS"
collect
# The tools one by one, and each difference from Apache Kafka that may be.
show tools differential
finish
