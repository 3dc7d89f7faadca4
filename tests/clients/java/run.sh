#!/usr/bin/env bash
# Runs a class that build.sh compiled: run.sh CLASS ARGUMENT...
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
home=$("$here/../../kafka/home.sh")
exec java -Xmx768m "@$home/config/brief.jvm" \
  -Dorg.apache.logging.log4j.simplelog.level="${KAFKA_LOG_LEVEL:-ERROR}" \
  -cp "$here/../../../build/clients/java:$home/libs/*" "$@"
