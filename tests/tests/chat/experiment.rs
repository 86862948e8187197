//! `/offline`, `/online` and `/trace`, and the README's experiment with them.

use distchat_tests::{
    Key, Machine, Screen, Terminal,
    binary::workspace,
    helpers::screen::{SIZE, bar, enter, sit, transcript, wait_company, wait_gone, wait_texts, wait_typed},
    skip,
};

/// A row of the README's table.
struct Step {
    /// What is entered in each terminal.
    lines: [Option<String>; 2],
    outcome: String,
}

fn steps(readme: &str) -> Vec<Step> {
    let (_, section) = readme.split_once("## Watch a partition heal").unwrap();
    let table = section.lines().skip_while(|row| !row.starts_with("| ---")).skip(1);
    let step = |row: &str| {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let typed = |cell: &str| Some(cell.strip_prefix('`')?.strip_suffix('`')?.to_owned());
        Step { lines: [typed(cells[1]), typed(cells[2])], outcome: cells[3].to_owned() }
    };
    table.take_while(|row| row.starts_with('|')).map(step).collect()
}

/// Waits for the result of `/fingerprint`, and returns its hash.
fn shown_fingerprint(terminal: &Terminal) -> String {
    let hash = |screen: &Screen| {
        let text = screen.rows().join(" ");
        let mut words = text.split(|letter: char| !letter.is_ascii_hexdigit());
        words.find(|word| word.len() >= 16).map(str::to_owned)
    };
    hash(&terminal.wait("a fingerprint", |screen| hash(screen).is_some())).unwrap()
}

/// Returns those of the texts that the transcript has, from top to bottom.
fn order_of<'a>(screen: &Screen, texts: &[&'a str]) -> Vec<&'a str> {
    let rows = transcript(screen);
    rows.iter().filter_map(|row| texts.iter().copied().find(|text| row.contains(text))).collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn readme_experiment_heals_a_partition() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    let readme = std::fs::read_to_string(workspace().join("README.md")).unwrap();
    let commands = readme.split("cargo run -- ").filter_map(|rest| rest.split(['`', '\n']).next());
    let options: Vec<&str> = commands.filter(|options| options.ends_with("--room general")).collect();
    let terminals = [options[0], options[1]]
        .map(|options| sit(lan.host(0).chat("ann").bare().env("USER", "ann").options(options.split(' ')), (120, 24)));
    for terminal in &terminals {
        wait_company(terminal);
    }

    let mut checked = Vec::new();
    for Step { lines, outcome } in steps(&readme) {
        for (terminal, line) in terminals.iter().zip(&lines) {
            let Some(line) = line else { continue };
            // Typing it first lets the screen show that earlier results are gone.
            terminal.key(Key::Escape);
            terminal.type_text(line);
            wait_typed(terminal, line);
            terminal.key(Key::Enter);
            match line.as_str() {
                "/trace" => terminal.wait("the trace", |screen| bar(screen).contains("tracing")),
                "/offline" => terminal.wait("the partition", |screen| bar(screen).contains("offline")),
                text if !text.starts_with('/') => terminal.wait_text(&format!("│ {text}")),
                _ => continue,
            };
        }
        if outcome.contains("`by gossip`") {
            terminals[1].wait_text("hello (by gossip from ann)");
            checked.push("gossip");
        } else if outcome.contains("`by anti-entropy`") {
            let first = wait_texts(&terminals[0], &["coffee? (by anti-entropy from bob)", "anti-entropy with bob: "]);
            let second = terminals[1].wait_text("tea? (by anti-entropy from ann)");
            let texts = ["hello", "tea?", "coffee?"];
            assert_eq!(order_of(&first, &texts), order_of(&second, &texts), "{first}{second}");
            assert!(!first.contains("joined") && !first.contains("late"), "{first}");
            terminals.iter().for_each(|terminal| drop(wait_company(terminal)));
            checked.push("anti-entropy");
        } else if outcome.contains("hashes") {
            let [first, second] = terminals.each_ref().map(shown_fingerprint);
            assert_eq!(first == second, outcome.contains("equal"), "{first} {second}");
            checked.push("fingerprints");
        }
    }
    assert_eq!(checked, ["gossip", "fingerprints", "anti-entropy", "fingerprints"]);
}

#[test]
fn offline_holds_for_all_windows_until_the_asking_one_quits() {
    let machine = Machine::loopback();
    let first = sit(machine.chat("ann"), SIZE);
    let bob = machine.chat("bob").start();
    wait_company(&first);
    let mut second = sit(machine.chat("ann").options(["--linger", "600"]), SIZE);
    enter(&second, "/offline");
    first.wait_text("you are offline: /online ends that");
    bob.wait_peers(0);
    enter(&second, "written offline");
    first.wait_text("written offline");

    second.key(Key::Ctrl('d'));
    assert_eq!(second.wait_exit(), Some(0));
    assert!(second.screen().contains("you were offline"), "{}", second.screen());
    bob.wait_text("written offline");
    wait_gone(&first, "you are offline");
}

#[test]
fn only_the_window_that_asks_gets_traces() {
    let machine = Machine::loopback();
    let first = sit(machine.chat("ann"), SIZE);
    let second = sit(machine.chat("ann"), SIZE);
    let bob = machine.chat("bob").start();
    wait_company(&second);
    enter(&second, "/trace");
    second.wait_text("tracing is on");
    bob.say("one");
    second.wait_text("one (by ");
    bob.say("two");
    let screen = first.wait_text("│ two");
    assert!(!screen.contains("(by "), "{screen}");
}
