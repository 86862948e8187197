//! Gives the main thread as much stack on Windows as it has on Linux and macOS.
//!
//! Microsoft's linker reserves 1 MiB. An unoptimised program needs about that much only to declare its command line.

#![allow(clippy::print_stdout, reason = "cargo reads the output")]

const STACK_BYTES: usize = 8 * 1024 * 1024;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is_windows = std::env::var_os("CARGO_CFG_WINDOWS").is_some();
    if !is_windows {
        return;
    }
    let is_msvc = std::env::var("CARGO_CFG_TARGET_ENV").is_ok_and(|environment| environment == "msvc");
    let option = if is_msvc { format!("/STACK:{STACK_BYTES}") } else { format!("-Wl,--stack,{STACK_BYTES}") };
    println!("cargo::rustc-link-arg-bins={option}");
}
