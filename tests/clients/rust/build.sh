#!/usr/bin/env bash
# rust/build.sh FOLDER LIBRDKAFKA HEADER: the programs in Rust and C into a folder, linked with a
# finished librdkafka and compiled with its rdkafka.h.
set -euo pipefail
folder=$1 library=$2 header=$3
cd "$(dirname "${BASH_SOURCE[0]}")"
source ../../../tools/setup.sh

# Most of it is other people's crates: kept for every clone of this repository. So is the library,
# in a folder of its name, which has a checksum in it: with another one cargo builds anew.
export CARGO_TARGET_DIR=$MOLDAU_CACHE/clients-rust
export LIBRDKAFKA=$CARGO_TARGET_DIR/${library##*/}
if ! [ -s "$LIBRDKAFKA/rdkafka.pc" ]; then
  install -D -m 644 -t "$LIBRDKAFKA" "$library" "$header"
  ln -sf "${library##*/}" "$LIBRDKAFKA/librdkafka.so"
  # rdkafka-sys refuses a library that is older than its bindings.
  hex=$(sed -n 's/^#define RD_KAFKA_VERSION 0x//p' "$header")
  cat >"$LIBRDKAFKA/rdkafka.pc" <<PC
Name: rdkafka
Description: the library of Confluent's Python package
Version: $((16#${hex:0:2})).$((16#${hex:2:2})).$((16#${hex:4:2}))
Libs: -L$LIBRDKAFKA -lrdkafka
PC
fi
CFLAGS="-O0 -g0" PKG_CONFIG_PATH=$LIBRDKAFKA ZSTD_SYS_USE_PKG_CONFIG=1 cargo build --quiet --locked
install -t "$folder" "$CARGO_TARGET_DIR"/debug/matrix-{librdkafka,rdkafka,rskafka}
