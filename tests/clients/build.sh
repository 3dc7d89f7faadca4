#!/usr/bin/env bash
# build.sh [java|go|python|node|rust]...: these clients, or all. node needs python, rust needs node.
#
# Compiles the clients into build/clients/: Java against the jars of tests/kafka/home.sh, Go with
# the modules that go/go.sum pins, Rust and C with the crates of rust/Cargo.lock; Python's and
# JavaScript's packages go into folders of their own. Rust, C and JavaScript take the librdkafka of
# Python's package.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../tools/setup.sh
if [ $# -eq 0 ]; then
  set -- java go python node rust
  need build kcat
  ./flights.sh >/dev/null
fi
need "$@"
out=$(cd ../.. && pwd)/build/clients
mkdir -p "$out"

# made_from FOLDER FILE...: whether a folder was finished from these files as they are now.
made_from() { cat "${@:2}" | cmp --silent - "$1/made-from"; }
librdkafka() { ls "$out"/python/lib/python3*/site-packages/confluent_kafka.libs/librdkafka-*; }

build_java() {
  mkdir -p "$out/java"
  "$(../kafka/home.sh)/bin/javac.sh" -d "$out/java" java/*.java
}

build_go() {
  go -C go build -mod=readonly -o "$out/go-client" .
  for program in auditor copier matrix members logins worker; do
    go -C go build -mod=readonly -o "$out/go-$program" "./$program"
  done
}

build_python() {
  if made_from "$out/python" python/requirements.txt; then return; fi
  rm -rf "$out/python"
  python3 -m venv "$out/python"
  "$out/python/bin/pip" install --quiet --disable-pip-version-check --no-deps --only-binary :all: \
    -r python/requirements.txt
  cp python/requirements.txt "$out/python/made-from"
}

build_node() {
  local javascript=(node/install.sh node/package-lock.json python/requirements.txt)
  if made_from "$out/node" "${javascript[@]}"; then return; fi
  node/install.sh "$out/node" "$(librdkafka)"
  cat "${javascript[@]}" >"$out/node/made-from"
}

build_rust() {
  rust/build.sh "$out" "$(librdkafka)" \
    "$out/node/node_modules/@confluentinc/kafka-javascript/deps/librdkafka/src/rdkafka.h"
}

for part; do "build_$part"; done
echo "built into build/clients"
