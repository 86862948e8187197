//! A browser on a test's machine, driven by `tests/web/driver.js`.
//!
//! A test acts in steps. A step is a function that a file in `tests/web/steps/` exports: `chat.dropFile` is `dropFile`
//! in `chat.js`. The commonest steps are methods of [`Browser`].

use std::{
    io::{BufRead, BufReader, Write},
    path::{Path, PathBuf},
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
        return Err("needs Node.js 26, and `npm ci` in tests/web".to_owned());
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
        let mut browser = Self::start(
            machine,
            &["chromium.js", &chromium, &width.to_string(), &height.to_string(), &options.to_string()],
        );
        browser.goto(url);
        browser
    }

    /// Opens a URL in `firefox` or `webkit`. These run only the steps of `engines.js`.
    #[track_caller]
    pub fn open_in(engine: &str, machine: &Machine, url: &str) -> Self {
        assert!(machine.namespace().is_some(), "the driver's port is fixed, and Firefox calls home");
        let mut browser = Self::start(machine, &["webdriver.js", engine]);
        browser.run_with("engines.goto", json!([url]));
        browser
    }

    #[track_caller]
    fn start(machine: &Machine, arguments: &[&str]) -> Self {
        let mut command = match machine.namespace() {
            Some(namespace) => {
                let mut command = Command::new("ip");
                command.args(["netns", "exec", namespace, "node"]);
                command
            }
            None => Command::new("node"),
        };
        command.arg(workspace().join("tests/web/driver.js")).args(arguments).env("HOME", machine.home());
        let mut driver = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("node runs");
        let results = BufReader::new(driver.stdout.take().expect("it is a pipe"));
        Self { driver, results }
    }

    /// Runs a step, and returns its result.
    ///
    /// # Panics
    /// If the step throws, or a page has had an uncaught error or has opened a dialog.
    #[track_caller]
    pub fn run(&mut self, step: &str) -> Value {
        self.run_with(step, json!([]))
    }

    /// Like [`Self::run`], with an array of arguments.
    #[track_caller]
    pub fn run_with(&mut self, step: &str, arguments: Value) -> Value {
        let request = json!({"step": step, "args": arguments}).to_string();
        let mut input = self.driver.stdin.as_ref().expect("it is a pipe");
        writeln!(input, "{request}").expect("the browser runs");

        let mut line = String::new();
        self.results.read_line(&mut line).expect("the browser runs");
        let mut result: Value = serde_json::from_str(&line).expect("the browser answers");
        let problems: Vec<&str> =
            result["problems"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        assert!(problems.is_empty(), "{step} {arguments}\n{}", problems.join("\n"));
        result["value"].take()
    }

    /// Repeats a step that only reads, until it returns this value. A page draws its parts one after the other.
    #[track_caller]
    pub fn expect(&mut self, step: &str, wanted: impl Into<Value>) {
        self.expect_with(step, json!([]), wanted);
    }

    /// Like [`Self::expect`], with an array of arguments.
    #[track_caller]
    pub fn expect_with(&mut self, step: &str, arguments: Value, wanted: impl Into<Value>) {
        let wanted: Value = wanted.into();
        let start = Instant::now();
        loop {
            let found = self.run_with(step, arguments.clone());
            if found == wanted {
                return;
            }
            assert!(start.elapsed() < PATIENCE, "{step} {arguments}\nreturns {found}, not {wanted}");
            thread::sleep(Duration::from_millis(50));
        }
    }
}

/// The commonest steps, for Chromium. Selectors are Playwright's. A text also matches as a part of a longer one.
impl Browser {
    /// Opens a URL.
    #[track_caller]
    pub fn goto(&mut self, url: &str) {
        self.run_with("common.goto", json!([url]));
    }

    /// Reloads the page.
    #[track_caller]
    pub fn reload(&mut self) {
        self.run("common.reload");
    }

    /// Puts a text into the input, and sends it.
    #[track_caller]
    pub fn say(&mut self, text: &str) {
        self.run_with("common.say", json!([text]));
    }

    /// Clicks the last button with exactly this name.
    #[track_caller]
    pub fn click(&mut self, name: &str) {
        self.run_with("common.click", json!([name]));
    }

    /// Clicks the button whose name contains this one.
    #[track_caller]
    pub fn click_containing(&mut self, name: &str) {
        self.run_with("common.clickContaining", json!([name]));
    }

    /// Clicks the first element that matches.
    #[track_caller]
    pub fn click_on(&mut self, selector: &str) {
        self.run_with("common.clickOn", json!([selector]));
    }

    /// Clicks a text inside an element.
    #[track_caller]
    pub fn click_text_in(&mut self, selector: &str, text: &str) {
        self.run_with("common.clickTextIn", json!([selector, text]));
    }

    /// Taps the first element that matches.
    #[track_caller]
    pub fn tap(&mut self, selector: &str) {
        self.run_with("common.tap", json!([selector]));
    }

    /// Moves the mouse over the last line with this text, which shows the line's toolbar.
    #[track_caller]
    pub fn hover_line(&mut self, text: &str) {
        self.run_with("common.hoverLine", json!([text]));
    }

    /// Presses an action in the toolbar or the menu of the last line with this text.
    #[track_caller]
    pub fn act_on(&mut self, text: &str, action: &str) {
        self.run_with("common.actOn", json!([text, action]));
    }

    /// Replaces the text of a field.
    #[track_caller]
    pub fn fill(&mut self, selector: &str, text: &str) {
        self.run_with("common.fill", json!([selector, text]));
    }

    /// Replaces the text of the field with this label.
    #[track_caller]
    pub fn fill_labelled(&mut self, label: &str, text: &str) {
        self.run_with("common.fillLabelled", json!([label, text]));
    }

    /// Chooses an option of the list with this label.
    #[track_caller]
    pub fn select(&mut self, label: &str, option: &str) {
        self.run_with("common.select", json!([label, option]));
    }

    /// Types a text key by key, wherever the focus is.
    #[track_caller]
    pub fn type_text(&mut self, text: &str) {
        self.run_with("common.typeText", json!([text]));
    }

    /// Presses a key, wherever the focus is.
    #[track_caller]
    pub fn press(&mut self, key: &str) {
        self.run_with("common.press", json!([key]));
    }

    /// Focuses an element, and presses a key.
    #[track_caller]
    pub fn press_in(&mut self, selector: &str, key: &str) {
        self.run_with("common.pressIn", json!([selector, key]));
    }

    /// Waits for a line of the transcript with this text.
    #[track_caller]
    pub fn wait_line(&mut self, text: &str) {
        self.run_with("common.waitLine", json!([text]));
    }

    /// Waits until the last line with this text also shows a detail, such as "Pinned".
    #[track_caller]
    pub fn wait_in_line(&mut self, text: &str, detail: &str) {
        self.run_with("common.waitInLine", json!([text, detail]));
    }

    /// Waits for a text anywhere on the page.
    #[track_caller]
    pub fn wait_text(&mut self, text: &str) {
        self.run_with("common.waitText", json!([text]));
    }

    /// Waits for a text inside an element.
    #[track_caller]
    pub fn wait_text_in(&mut self, selector: &str, text: &str) {
        self.run_with("common.waitTextIn", json!([selector, text]));
    }

    /// Waits until a text is no longer in the document.
    #[track_caller]
    pub fn wait_text_detached(&mut self, text: &str) {
        self.run_with("common.waitTextDetached", json!([text]));
    }

    /// Waits for the element that matches and contains this text.
    #[track_caller]
    pub fn wait_containing(&mut self, selector: &str, text: &str) {
        self.run_with("common.waitContaining", json!([selector, text]));
    }

    /// Waits for the button whose name contains this one.
    #[track_caller]
    pub fn wait_button(&mut self, name: &str) {
        self.run_with("common.waitButton", json!([name]));
    }

    /// Waits until the page shows the room with exactly this name.
    #[track_caller]
    pub fn wait_room(&mut self, name: &str) {
        self.run_with("common.waitRoom", json!([name]));
    }

    /// Waits until the page is in a room, such as `p/plans`, and its heading contains `label`.
    #[track_caller]
    pub fn wait_entered(&mut self, room: &str, label: &str) {
        self.run_with("common.waitEntered", json!([room, label]));
    }

    /// Waits until the input holds exactly this text.
    #[track_caller]
    pub fn wait_draft(&mut self, text: &str) {
        self.run_with("common.waitDraft", json!([text]));
    }

    /// Waits until an element is visible. Only one may match.
    #[track_caller]
    pub fn wait_visible(&mut self, selector: &str) {
        self.run_with("common.waitVisible", json!([selector]));
    }

    /// Waits until the first element that matches is visible.
    #[track_caller]
    pub fn wait_any(&mut self, selector: &str) {
        self.run_with("common.waitAny", json!([selector]));
    }

    /// Waits until an element is invisible or absent.
    #[track_caller]
    pub fn wait_hidden(&mut self, selector: &str) {
        self.run_with("common.waitHidden", json!([selector]));
    }

    /// Waits until an element is no longer in the document.
    #[track_caller]
    pub fn wait_detached(&mut self, selector: &str) {
        self.run_with("common.waitDetached", json!([selector]));
    }

    /// Chooses files to share, which opens their preview.
    #[track_caller]
    pub fn pick_files(&mut self, paths: &[&Path]) {
        self.run_with("common.pickFiles", json!([paths]));
    }

    /// Waits until exactly this many elements match.
    #[track_caller]
    pub fn expect_count(&mut self, selector: &str, wanted: u64) {
        self.expect_with("common.count", json!([selector]), wanted);
    }

    /// Returns the visible text of the first element that matches.
    #[track_caller]
    pub fn text_of(&mut self, selector: &str) -> String {
        let text = self.run_with("common.textOf", json!([selector]));
        text.as_str().expect("it is a text").to_owned()
    }

    /// Returns an array of the serious faults of accessibility that axe-core finds.
    #[track_caller]
    pub fn violations(&mut self) -> Value {
        self.run("common.violations")
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        // Waiting closes the input of the driver, which then closes the browser.
        let _ = self.driver.wait();
    }
}
