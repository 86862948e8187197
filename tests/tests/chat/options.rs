//! Options for the chat on a terminal: colours, the mouse, and notifications.

use std::{
    env,
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use distchat_tests::{
    Chat, Color, Key, Launch, Machine, PATIENCE, Screen, Terminal,
    helpers::screen::{SIZE, enter, sit, stop, wait_company, wait_rings, wait_texts, wait_typed},
    tame::{Allowed, BACKGROUND_QUESTION, assert_tame},
};

/// Returns the lightness of the bar's background: its number among the 256 colours, the last of which are greys.
fn background(screen: &Screen) -> u8 {
    match screen.cell(0, 0).bgcolor() {
        Color::Idx(grey) => grey,
        other => panic!("the bar's ground is {other:?}: {screen}"),
    }
}

fn alone(change: impl FnOnce(Launch) -> Launch) -> Terminal {
    sit(change(Machine::loopback().chat("ann").options(["--memory"])), SIZE)
}

#[test]
fn there_are_colours_for_a_light_ground_and_for_a_dark_one() {
    let light = alone(|launch| launch.options(["--theme", "light"]));
    let dark = alone(|launch| launch.options(["--theme", "dark"]));
    // 232 is almost black, 255 almost white.
    assert!(background(&light.screen()) >= 250, "{}", light.screen());
    assert!(background(&dark.screen()) <= 238, "{}", dark.screen());
}

#[test]
fn colours_follow_the_terminal_unless_they_are_chosen() {
    const WHITE: &[u8] = b"\x1b]11;rgb:ffff/ffff/ffff\x1b\\";
    const BLACK: &[u8] = b"\x1b]11;rgb:1e1e/1e1e/1e1e\x07";
    let is_asked = |terminal: &Terminal| terminal.raw().windows(8).any(|bytes| bytes == BACKGROUND_QUESTION);
    for (theme, answer, bar) in [("auto", WHITE, 254), ("auto", BLACK, 236), ("auto", b"", 16), ("dark", WHITE, 236)] {
        let ann = alone(|launch| if theme == "auto" { launch } else { launch.options(["--theme", theme]) });
        assert_eq!(is_asked(&ann), theme == "auto");
        // A slow terminal answers while the user types.
        ann.send_bytes(&[b"hel", answer, b"lo"].concat());
        assert_eq!(background(&wait_typed(&ann, "hello")), bar, "{theme}");
    }
}

#[test]
fn the_mouse_can_be_left_to_the_terminal() {
    let mut ann = alone(|launch| launch.options(["--no-mouse"]));
    enter(&ann, "hello");
    assert!(!ann.wait_text("│ hello").mouse());
    stop(&mut ann);
    let raw = String::from_utf8_lossy(&ann.raw()).into_owned();
    for on in ["?1000h", "?1002h", "?1003h", "?1006h"] {
        assert!(!raw.contains(on), "{on}");
    }
}

/// Ann at a terminal and Bob with a pipe. She has said something, because he cannot address her by name before that.
fn greeted(machine: &Machine, ann: Launch) -> (Terminal, Chat) {
    let ann = sit(ann, SIZE);
    let bob = machine.chat("bob").options(["--memory"]).start();
    wait_company(&ann);
    enter(&ann, "hello");
    bob.wait_text("hello");
    (ann, bob)
}

#[test]
fn bell_rings_for_a_mention_while_unfocused() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").options(["--memory", "--notify", "bell"]);
    let (mut ann, bob) = greeted(&machine, launch);

    bob.say("ann: while you look");
    ann.wait_text("while you look");
    look_away(&ann);
    bob.say("nobody in particular");
    ann.wait_text("nobody in particular");
    wait_rings(&ann, 0);
    bob.say("ann: are you there?");
    // What came while she was away is below a line.
    wait_texts(&ann, &["are you there?", "─ new ─"]);
    wait_rings(&ann, 1);
    stop(&mut ann);
    assert_tame(&ann.raw(), &Allowed { bell: true, ..Allowed::default() });
}

#[test]
fn bot_rings_a_few_times_and_hides_nobody() {
    let machine = Machine::loopback();
    let (ann, bot) = greeted(&machine, machine.chat("ann").options(["--memory", "--notify", "bell"]));
    let cem = machine.chat("cem").options(["--memory"]).start();
    cem.wait_text("hello");
    look_away(&ann);
    for number in 1..=40 {
        bot.say(&format!("ann: build {number} has failed"));
        wait_rings(&ann, number.min(3));
    }
    ann.wait_text("inbox 40");
    wait_rings(&ann, 3);
    cem.say("ann: lunch?");
    wait_rings(&ann, 4);
    ann.focus(true);
    look_away(&ann);
    bot.say("ann: after you have looked");
    wait_rings(&ann, 5);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn slow_desktop_notifications_of_a_bot_hide_nobody() {
    let machine = Machine::loopback();
    // Each call lasts until cem's has come, or the chat has ended.
    let script = "#!/bin/sh\ncd \"${0%/*}\"; echo \"$3\" >> calls\n\
                  while ! grep -q cem calls && kill -0 $PPID; do sleep 0.05; done; cp calls $$ && mv $$ all\n";
    let mut write = Command::new("sh");
    write.args(["-c", "printf %s \"$0\" > notify-send && chmod +x notify-send", script]);
    assert!(write.current_dir(machine.directory()).status().unwrap().success());
    let path = format!("{}:{}", machine.directory().display(), env::var("PATH").unwrap());
    let (ann, bot) =
        greeted(&machine, machine.chat("ann").env("PATH", &path).options(["--memory", "--notify", "desktop"]));
    let cem = machine.chat("cem").options(["--memory"]).start();
    cem.wait_text("hello");
    // The notification has his name only if that has arrived.
    cem.say("good morning");
    ann.wait_text("cem │ good morning");
    look_away(&ann);
    for number in 0..40 {
        bot.say(&format!("ann: build {number} has failed"));
    }
    ann.wait_text("build 39");
    cem.say("ann: lunch?");
    let calls = wait_file(&machine.directory().join("all"));
    assert!(calls.contains("cem in lobby"), "{calls}");
    assert!(calls.lines().count() <= 4, "{calls}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn mention_triggers_a_desktop_notification() {
    let machine = Machine::loopback();
    // A stand-in for the desktop's own program, which would need a desktop.
    let programs = machine.directory().join("programs");
    let calls = machine.directory().join("calls");
    fs::create_dir(&programs).unwrap();
    let program = programs.join("notify-send");
    // The file gets its name only when it is complete.
    let script = format!("#!/bin/sh\nprintf '%s\\n' \"$@\" > '{0}.part' && mv '{0}.part' '{0}'\n", calls.display());
    // Another process must write this file. If this one had it open for writing, a child that another test starts could
    // inherit the open file, and a file that is open for writing cannot be executed.
    let written = Command::new("sh").args(["-c", "printf %s \"$1\" > \"$2\"", "sh", &script]).arg(&program).status();
    assert!(written.unwrap().success());
    fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    let path = format!("{}:{}", programs.display(), env::var("PATH").unwrap());

    let launch = machine.chat("ann").env("PATH", &path).options(["--memory", "--notify", "desktop"]);
    let (ann, bob) = greeted(&machine, launch);
    // The notification has his name only if that has arrived.
    bob.say("good morning");
    ann.wait_text("bob │ good morning");
    look_away(&ann);
    // Every user of the machine can read a command line.
    bob.say("--ann: $(are) `you` <b>there</b>?");
    ann.wait_text("there");
    let told = wait_file(&calls);
    assert_eq!(told, "--app-name=DistributedChat\n--\nbob in lobby\nOpen the chat to read it.\n");
}

#[test]
fn failed_desktop_notification_is_reported() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").env("PATH", "/nowhere").options(["--memory", "--notify", "desktop"]);
    let (ann, bob) = greeted(&machine, launch);
    look_away(&ann);
    bob.say("ann: there?");
    ann.wait_text("no notification could be shown");
}

/// Switches to another window. Once the text typed after that is shown, the program has noticed the switch.
fn look_away(terminal: &Terminal) {
    terminal.focus(false);
    terminal.type_text("x");
    wait_typed(terminal, "x");
    terminal.key(Key::Backspace);
    wait_typed(terminal, "");
}

/// Waits for a file that another program writes, and returns its content.
fn wait_file(path: &Path) -> String {
    let until = Instant::now() + PATIENCE;
    loop {
        match fs::read_to_string(path) {
            Ok(text) => return text,
            Err(error) if Instant::now() > until => panic!("{}: {error}", path.display()),
            Err(_) => std::thread::sleep(Duration::from_millis(5)),
        }
    }
}
