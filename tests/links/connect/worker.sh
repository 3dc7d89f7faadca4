#!/usr/bin/env bash
# Runs a worker of Kafka Connect until it is stopped; without arguments, only installs it.
#
#   tests/links/connect/worker.sh [WORKER_PROPERTIES]
# shellcheck source=../../../examples/flights/common.sh
source "$(dirname "$0")/../../../examples/flights/common.sh"
need java
jars=$(maven_jars "$example/pom.xml")
[ $# -gt 0 ] || exit 0
exec java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
  -Dorg.slf4j.simpleLogger.showDateTime=true -cp "$jars/*" \
  org.apache.kafka.connect.cli.ConnectDistributed "$1"
