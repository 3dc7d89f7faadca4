#!/usr/bin/env bash
# Runs Numbering.java until it is stopped; without arguments, only installs and compiles it.
#
#   tests/applications/flink.sh [CLIENT_PROPERTIES FOLDER [CHECKPOINT]]
# shellcheck source=../../examples/flights/common.sh
source "$(dirname "$0")/../../examples/flights/common.sh"
need java
classes=$(class_path "$example/pom.xml" "$example/Numbering.java")
[ $# -gt 0 ] || exit 0
# A Flink that is killed leaves its temporary files behind.
mkdir -p "$2/tmp"
exec java -Xmx768m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Djava.io.tmpdir="$2/tmp" \
  -Dorg.slf4j.simpleLogger.{defaultLogLevel=warn,showDateTime=true} -cp "$classes" Numbering "$@"
