//! The program is librdkafka.c; cargo links it with the librdkafka that rdkafka-sys has found.
#![no_main]
use rdkafka_sys as _;

// Named here, it comes before librdkafka for the linker: GNU ld, which Debian's Rust uses, does not
// look back.
#[link(name = "matrix_librdkafka", kind = "static")]
unsafe extern "C" {}
