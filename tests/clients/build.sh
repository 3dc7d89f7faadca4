#!/usr/bin/env bash
# Compiles the clients into build/clients/: Java against the jars of tests/kafka/home.sh, Go with
# the modules that go/go.sum pins, Rust and C with the crates of rust/Cargo.lock; Python's and
# JavaScript's packages go into folders of their own. Rust, C and JavaScript take the librdkafka of
# Python's package.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../tools/setup.sh
need build java go kcat node python rust
home=$(../kafka/home.sh)
out=$(cd ../.. && pwd)/build/clients
mkdir -p "$out/java"
"$home/bin/javac.sh" -d "$out/java" java/*.java
(cd go && go build -mod=readonly -o "$out/go-client" . &&
  go build -mod=readonly -o "$out/go-copier" ./copier &&
  go build -mod=readonly -o "$out/go-matrix" ./matrix)
(cd go && go build -mod=readonly -o "$out/go-members" ./members)
(cd go && go build -mod=readonly -o "$out/go-logins" ./logins)
(cd go && go build -mod=readonly -o "$out/go-worker" ./worker)

# made_from FOLDER FILE...: whether a folder was finished from these files as they are now.
made_from() { cat "${@:2}" | cmp --silent - "$1/made-from"; }
if ! made_from "$out/python" python/requirements.txt; then
  rm -rf "$out/python"
  python3 -m venv "$out/python"
  "$out/python/bin/pip" install --quiet --disable-pip-version-check --no-deps --only-binary :all: \
    -r python/requirements.txt
  cp python/requirements.txt "$out/python/made-from"
fi
librdkafka=$(ls "$out"/python/lib/python3*/site-packages/confluent_kafka.libs/librdkafka-*)
javascript=(node/install.sh node/package-lock.json python/requirements.txt)
if ! made_from "$out/node" "${javascript[@]}"; then
  node/install.sh "$out/node" "$librdkafka"
  cat "${javascript[@]}" >"$out/node/made-from"
fi
rust/build.sh "$out" "$librdkafka" \
  "$out/node/node_modules/@confluentinc/kafka-javascript/deps/librdkafka/src/rdkafka.h"
./flights.sh >/dev/null
echo "built into build/clients"
