//! A browser on a test's machine: Chromium, driven by `tests/web/browser.js`, or another, by `webdriver.js`.

use std::{
    io::{BufRead, BufReader, Write},
    path::PathBuf,
    process::{Child, ChildStdout, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use crate::{Machine, PATIENCE, binary::workspace};

/// A browser with one page. Dropping it ends the browser.
pub struct Browser {
    driver: Child,
    results: BufReader<ChildStdout>,
}

/// Returns Chromium's path, or why no browser can be driven.
pub(crate) fn available() -> Result<PathBuf, String> {
    if !workspace().join("tests/web/node_modules/playwright-core").is_dir() {
        return Err("needs Node.js, and `npm ci` in tests/web".to_owned());
    }
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut paths = std::env::split_paths(&folders)
        .flat_map(|folder| ["chromium", "chromium-browser"].map(|name| folder.join(name)));
    paths.find(|path| path.is_file()).ok_or_else(|| "needs chromium".to_owned())
}

impl Browser {
    /// Opens a URL in a window of this width and height.
    #[track_caller]
    pub fn open(machine: &Machine, url: &str, size: (u32, u32)) -> Self {
        Self::open_with(machine, url, size, &json!({}))
    }

    /// Opens a URL on a phone, which has a touch screen and no mouse.
    #[track_caller]
    pub fn open_on_phone(machine: &Machine, url: &str) -> Self {
        Self::open_with(machine, url, (360, 700), &json!({"hasTouch": true, "isMobile": true}))
    }

    /// `options` are those of Playwright's `newContext`, and `args` for Chromium.
    #[track_caller]
    pub fn open_with(machine: &Machine, url: &str, (width, height): (u32, u32), options: &Value) -> Self {
        let chromium = available().expect("the test has checked that").display().to_string();
        Self::drive(
            machine,
            "browser.js",
            &[&chromium, &width.to_string(), &height.to_string(), &options.to_string()],
            url,
        )
    }

    /// Opens a URL in `firefox` or `webkit`. Their scripts have the helpers of `webdriver.js`.
    #[track_caller]
    pub fn open_in(engine: &str, machine: &Machine, url: &str) -> Self {
        assert!(machine.namespace().is_some(), "the driver's port is fixed, and Firefox calls home");
        Self::drive(machine, "webdriver.js", &[engine], url)
    }

    #[track_caller]
    fn drive(machine: &Machine, script: &str, arguments: &[&str], url: &str) -> Self {
        let mut command = Command::new(if machine.namespace().is_some() { "ip" } else { "node" });
        command.args(machine.namespace().into_iter().flat_map(|namespace| ["netns", "exec", namespace, "node"]));
        command.arg(workspace().join("tests/web").join(script)).args(arguments).env("HOME", machine.home());
        let mut driver = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("node runs");
        let results = BufReader::new(driver.stdout.take().expect("it is a pipe"));
        let mut browser = Self { driver, results };
        browser.run(&format!("await page.goto({})", Value::from(url)));
        browser
    }

    /// Runs the body of an async function with the helpers of `browser.js`, and returns its result.
    ///
    /// # Panics
    /// If it throws, or a page has had an uncaught error or has opened a dialog.
    #[track_caller]
    pub fn run(&mut self, script: &str) -> Value {
        writeln!(self.driver.stdin.as_ref().expect("it is a pipe"), "{}", Value::from(script))
            .expect("the browser runs");
        let mut line = String::new();
        self.results.read_line(&mut line).expect("the browser runs");
        let mut result: Value = serde_json::from_str(&line).expect("the browser answers");
        let problems: Vec<&str> =
            result["problems"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        assert!(problems.is_empty(), "{script}\n{}", problems.join("\n"));
        result["value"].take()
    }

    /// Repeats a script that only reads, until it returns this value. A page draws its parts one after the other.
    #[track_caller]
    pub fn expect(&mut self, script: &str, wanted: impl Into<Value>) {
        let (wanted, start) = (wanted.into(), Instant::now());
        while let found = self.run(script)
            && found != wanted
        {
            assert!(start.elapsed() < PATIENCE, "{script}\nreturns {found}, not {wanted}");
            thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // This closes its input, upon which it closes the browser.
        let _ = self.driver.wait();
    }
}
