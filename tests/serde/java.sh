#!/usr/bin/env bash
# Prints a folder with Judge.class and the parsers of Java's serializers, from Maven Central.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../tools/setup.sh
need java >&2

home=$MOLDAU_CACHE/serde-java-$(cat pom.xml Judge.java | cksum | cut -d' ' -f1)
if ! [ -f "$home/complete" ]; then
  mkdir -p "$home"
  cp pom.xml "$home"
  MAVEN_OPTS="-XX:+UseSerialGC -XX:TieredStopAtLevel=1 ${MAVEN_OPTS:-}" \
    mvn -q -B -Dstyle.color=never -f "$home/pom.xml" \
    org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
    -DincludeScope=runtime -DoutputDirectory="$home" >&2
  javac -J-XX:TieredStopAtLevel=1 -cp "$home/*" -d "$home" Judge.java >&2
  touch "$home/complete"
fi
echo "$home"
