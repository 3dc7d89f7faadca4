//! Compiles the C client against the librdkafka that build.sh provides, and tells the programs
//! the versions of their libraries.
use std::{env, fs};

fn locked_version(lock: &str, name: &str) -> String {
    let package = format!("name = \"{name}\"\nversion = \"");
    let (_, rest) = lock.split_once(&package).expect("a package in Cargo.lock");
    rest.split('"').next().expect("its version").to_string()
}

fn main() {
    println!("cargo:rerun-if-changed=librdkafka.c");
    println!("cargo:rerun-if-changed=Cargo.lock");
    println!("cargo:rerun-if-env-changed=LIBRDKAFKA");
    let lock = fs::read_to_string("Cargo.lock").expect("Cargo.lock");
    for name in ["rdkafka", "rskafka"] {
        let version = locked_version(&lock, name);
        println!("cargo:rustc-env={}_VERSION={version}", name.to_uppercase());
    }
    let librdkafka = env::var("LIBRDKAFKA").expect("build.sh names the folder");
    println!("cargo:rustc-link-arg=-Wl,-rpath,{librdkafka}");
    cc::Build::new()
        .file("librdkafka.c")
        .std("gnu17")
        .flag("-isystem")
        .flag(&librdkafka)
        .warnings_into_errors(true)
        .cargo_metadata(false)
        .compile("matrix_librdkafka");
    let out = env::var("OUT_DIR").expect("cargo sets it");
    println!("cargo:rustc-link-search=native={out}");
}
