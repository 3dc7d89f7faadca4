#!/usr/bin/env bash
# Compiles the clients into build/clients/: Java against the jars of tests/kafka/home.sh, Go with
# the modules that go/go.sum pins, Rust and C with the crates of rust/Cargo.lock, which bring
# librdkafka's source; Python's and JavaScript's packages go into folders of their own.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../tools/setup.sh
need build java go kcat node python rust
home=$(../kafka/home.sh)
out=$(cd ../.. && pwd)/build/clients
mkdir -p "$out/java"
"$home/bin/javac.sh" -d "$out/java" java/*.java
(cd go && go vet ./... && go build -mod=readonly -o "$out/go-client" . &&
  go build -mod=readonly -o "$out/go-matrix" ./matrix)
# Most of it is librdkafka and other people's crates: kept for every clone of this repository.
rust=$MOLDAU_CACHE/clients-rust
CFLAGS="-O0 -g0" CARGO_TARGET_DIR=$rust cargo build --quiet --locked --manifest-path rust/Cargo.toml
install -t "$out" "$rust"/debug/matrix-{librdkafka,rdkafka,rskafka}

# made_from FOLDER FILE...: whether a folder was finished from these files as they are now.
made_from() { cat "${@:2}" | cmp --silent - "$1/made-from"; }
if ! made_from "$out/python" python/requirements.txt; then
  rm -rf "$out/python"
  python3 -m venv "$out/python"
  "$out/python/bin/pip" install --quiet --disable-pip-version-check --no-deps --only-binary :all: \
    -r python/requirements.txt
  cp python/requirements.txt "$out/python/made-from"
fi
javascript=(node/install.sh node/package-lock.json python/requirements.txt)
if ! made_from "$out/node" "${javascript[@]}"; then
  node/install.sh "$out/node" \
    "$(ls "$out"/python/lib/python3*/site-packages/confluent_kafka.libs/librdkafka-*)"
  cat "${javascript[@]}" >"$out/node/made-from"
fi
./flights.sh >/dev/null
echo "built into build/clients"
