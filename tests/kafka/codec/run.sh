#!/usr/bin/env bash
# Compares every message and version with the classes of Kafka's own jars, in both directions.
#
#   tests/kafka/codec/run.sh BUILD_DIR [SEED]    after: ninja -C BUILD_DIR codec_peer
#
# CODEC_COUNT=N draws N instances of each on each side (default 16). The last line is
# `N passed, N failed`: a test is one message and version in one direction, or one planted mistake
# that each side that can see it has to report, and nothing else.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
build=$(cd "${1:?BUILD_DIR}" && pwd)
seed=${2:-1}
count=${CODEC_COUNT:-16}
kafka=4.4.0

home=$(bash "$here/../home.sh" "$kafka")
work=$(mktemp -d)
trap 'wait; rm -rf "$work"' EXIT

echo "seed $seed, $count instances of each, Kafka $kafka"
"$home/bin/javac.sh" -d "$work/classes" "$here"/java/*.java
kafka_side() {
  java -Xmx1g "@$home/config/brief.jvm" -cp "$work/classes:$home/libs/*" \
    CodecPeer "$home/libs" "$1" "$2" "$seed" "$count"
}

# finds SIDE VERSION:WORDS...: of the instances with plants, a side says these words of these
# versions of FetchRequest, and finds no other fault.
finds() {
  local said=$work/$1.said plant
  shift
  for plant; do
    if grep -qE "^FAIL FetchRequest v${plant%%:*}: .*(${plant#*:})" "$said" &&
      [[ $(tail -n 1 "$said") == *", $# failed" ]]; then
      echo "1 passed, 0 failed"
    else
      echo "FAIL the plant '$plant' is not found, or not alone:" | cat - "$said" >&2
      echo "0 passed, 1 failed"
    fi
  done
}

plants() {
  local flipped='12:cannot read|other' left_out="13:0 of $count instances"
  "$build/codec_peer" draw "$work/planted" "$seed" "$count" planted
  kafka_side "$work/planted" "$work/unused" >"$work/kafka.said" || true
  "$build/codec_peer" check "$work/planted" >"$work/moldau.said" || true
  finds kafka "$flipped" "$left_out" '14:default'
  finds moldau "$flipped" "$left_out"
}
plants >"$work/planted.out" &
planting=$!

status=0
"$build/codec_peer" draw "$work/ours" "$seed" "$count"
kafka_side "$work/ours" "$work/theirs" | tee "$work/kafka.out" || status=1
[ -s "$work/theirs" ] || {
  echo "Kafka's side wrote no instances"
  echo "0 passed, 1 failed"
  exit 1
}
"$build/codec_peer" check "$work/theirs" | tee "$work/moldau.out" || status=1
wait "$planting" || status=1

awk '/^[0-9]+ passed, [0-9]+ failed$/ { passed += $1; failed += $3 }
     END { printf "%d passed, %d failed\n", passed, failed }' "$work"/*.out | tee "$work/total"
read -r _ _ failed _ <"$work/total"
[ "$status" -eq 0 ] && [ "$failed" -eq 0 ]
