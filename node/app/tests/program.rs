//! With a test here, `cargo test` builds the program beside the other targets, and not when the first test needs it.

use std::process::Command;

#[test]
fn version_is_that_of_the_package() -> std::io::Result<()> {
    let output = Command::new(env!("CARGO_BIN_EXE_distchat")).arg("--version").output()?;
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), concat!("distchat ", env!("CARGO_PKG_VERSION")));
    Ok(())
}
