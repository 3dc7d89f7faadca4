#!/usr/bin/env bash
# Tests what tools/setup.sh installs, and that a terminal may source it.
set -euo pipefail
export MOLDAU_SYSTEM=bookworm # The packages that are expected below have its names.
root=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
passed=0 failed=0

# A terminal that sourced the two, as README.md says, must live on after a command that fails.
alive=$(bash -c 'source "$0/tools/setup.sh"; source "$0/tools/build.sh"; false; echo "alive$none"' \
  "$root" 2>&1) || true
if [ "$alive" = alive ]; then
  passed=$((passed + 1))
else
  failed=$((failed + 1))
  echo "FAIL a shell that sourced tools/setup.sh ended: $alive"
fi

# java_wants VERSION_LINE: what `need java` installs where java and javac say this of themselves.
java_wants() {
  mkdir -p "$work/jdk/bin"
  printf '#!/bin/sh\necho "%s" >&2\n' "$1" | tee "$work/jdk/bin/java" >"$work/jdk/bin/javac"
  chmod +x "$work"/jdk/bin/*
  # shellcheck disable=SC2016 # The inner shell expands it.
  env -u JAVA_HOME PATH="$work/jdk/bin:$PATH" bash -c 'source "$0/tools/setup.sh"
    missing_packages() { echo "$*"; }
    missing_commands() { :; }
    apt_install() { echo "$*"; return 1; }
    need java || true' "$root"
}

# expect_java WANTED VERSION_LINE
expect_java() {
  local wants
  wants=$(java_wants "$2")
  if [ "$wants" = "$1" ]; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    echo "FAIL where java says $2, need java installs '$wants', expected '$1'"
  fi
}
expect_java openjdk-17-jdk-headless 'javac 1.8.0_392'
expect_java openjdk-17-jdk-headless 'openjdk version \"11.0.21\" 2023-10-17'
expect_java '' 'openjdk version \"17.0.15\" 2025-04-15'
expect_java '' 'javac 25'
# Where a JDK has its file, that is asked.
echo 'JAVA_VERSION="1.8.0_392"' >"$work/jdk/release"
expect_java openjdk-17-jdk-headless 'javac 25'
echo 'JAVA_VERSION="17.0.15"' >"$work/jdk/release"
expect_java '' 'not to be started'

calls=$(bash -c 'source "$0/tools/setup.sh"
  missing_packages() { printf "%s\n" "$@"; }
  apt_install() { echo "apt $*"; }
  need disks suites disks' "$root")
if [ "$calls" = "apt ccache g++ libfuse3-dev make rapidjson-dev" ]; then
  passed=$((passed + 1))
else
  failed=$((failed + 1))
  echo "FAIL several groups are not one call of apt: $calls"
fi

echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" -eq 0 ]
