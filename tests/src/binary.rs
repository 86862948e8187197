//! The program under test.

use std::{
    env,
    ffi::OsString,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::OnceLock,
};

use serde_json::Value;

/// The environment variable that names a program to test, instead of the one that cargo would build.
pub const OVERRIDE: &str = "DISTCHAT_BIN";

/// Returns the path of the `distchat` program. The first call builds it, if it is not up to date.
///
/// `cargo test` builds a package's programs only for that package's own integration tests, and these tests are in
/// another package. Without the build below, they would test whatever program is lying there.
pub fn distchat() -> &'static Path {
    // A failure is kept, too. Otherwise every test would build again.
    static BINARY: OnceLock<Result<PathBuf, String>> = OnceLock::new();
    let binary = BINARY.get_or_init(|| match env::var_os(OVERRIDE) {
        Some(path) => Ok(PathBuf::from(path)),
        None => build("--bin", "distchat"),
    });
    binary.as_deref().unwrap_or_else(|error| panic!("there is no program to test: {error}"))
}

/// Builds an example of the workspace, and returns its path.
pub fn example(name: &str) -> PathBuf {
    build("--example", name).unwrap_or_else(|error| panic!("there is no example {name}: {error}"))
}

fn build(kind: &str, name: &str) -> Result<PathBuf, String> {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| OsString::from(env!("CARGO")));
    let mut command = Command::new(cargo);
    // Build all default members, as `cargo run` does. Building only the one package would select other features for its
    // dependencies, and compile them all again.
    command.args(["build", kind, name, "--message-format", "json-render-diagnostics"]);
    if let Some(location) = BuildLocation::of_this_test() {
        command.args(location.arguments());
    }
    // Do not pass on the variables in which cargo describes this test's package. Some build scripts watch them, so ring
    // and everything that needs it would be compiled again every time.
    for (name, _) in env::vars_os() {
        if name.to_string_lossy().starts_with("CARGO_PKG_") || name.to_string_lossy().starts_with("CARGO_MANIFEST_") {
            command.env_remove(name);
        }
    }
    // `.ci/timed` sets this for the tests, and build scripts watch it, too.
    command.env_remove("RUSTC_BOOTSTRAP");
    command.current_dir(workspace()).stdin(Stdio::null()).stderr(Stdio::inherit());
    let output = command.output().map_err(|error| format!("{command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?}: {}", output.status));
    }
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok())
        .filter(|message| message["target"]["name"] == name)
        .find_map(|message| message["executable"].as_str().map(PathBuf::from))
        .ok_or_else(|| format!("cargo does not say where it put {name}"))
}

/// Returns the workspace's directory.
pub fn workspace() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the tests are a member of a workspace")
}

/// Returns the target directory in which the running test was built.
pub fn target_directory() -> Option<PathBuf> {
    BuildLocation::of_this_test().map(|location| location.directory)
}

/// Where cargo put the running program, and so how it was built:
/// `<directory>/[<triple>/]<profile>/`, and there `build/<package>/<hash>/out/` for a test, or `examples/`.
struct BuildLocation {
    directory: PathBuf,
    triple: Option<OsString>,
    profile: String,
}

impl BuildLocation {
    fn of_this_test() -> Option<Self> {
        let program = env::current_exe().ok()?;
        let folder = program.parent()?;
        let depth = match folder.file_name()?.to_str()? {
            "out" => 4,
            "examples" => 1,
            _ => 0,
        };
        let profile = folder.ancestors().nth(depth)?;
        let above = profile.parent()?;
        // Cargo puts this file into its target directory, even if something else created that directory, but not into a
        // triple's folder inside.
        let is_target = |directory: &Path| directory.join(".rustc_info.json").exists();
        let mut directory = above;
        let mut triple = None;
        if !is_target(above) {
            directory = above.parent()?;
            triple = above.file_name();
        }
        if !is_target(directory) {
            return None;
        }
        Some(Self {
            directory: directory.to_owned(),
            triple: triple.map(OsString::from),
            profile: profile.file_name()?.to_str()?.to_owned(),
        })
    }

    fn arguments(&self) -> Vec<OsString> {
        let profile = if self.profile == "debug" { "dev" } else { &self.profile };
        let mut arguments =
            vec!["--profile".into(), profile.into(), "--target-dir".into(), self.directory.clone().into()];
        if let Some(triple) = &self.triple {
            arguments.extend(["--target".into(), triple.clone()]);
        }
        arguments
    }
}
