//! Starts the soak. It is an example so that `cargo install` finds only one program in the workspace.

fn main() -> std::process::ExitCode {
    #[cfg(target_os = "linux")]
    return distchat_soak::main();
    #[cfg(not(target_os = "linux"))]
    {
        eprintln!("soak: network namespaces need Linux");
        std::process::ExitCode::from(2)
    }
}
