//! The help is complete, fits a terminal, and has examples that the program accepts.

mod reference;

use std::{collections::BTreeSet, ffi::OsString, iter::once, path::Path};

use super::{GLOBAL, examples, layout, man, overview, page::HelpPage};
use crate::cli::args::{self, EarlyExit};

/// Returns a page and all pages below it.
fn pages(page: &HelpPage) -> Vec<&HelpPage> {
    once(page).chain(page.commands.iter().flat_map(pages)).collect()
}

fn parse(line: &str) -> Result<(), EarlyExit> {
    let words: Vec<_> = line.split_whitespace().map(OsString::from).collect();
    let matches = args::parse(&words)?;
    args::check_room(&matches)?;
    args::of(&matches)?;
    Ok(())
}

fn help(line: &str) -> String {
    let Err(EarlyExit::Asked(text)) = parse(line) else { panic!("`{line}` prints no help") };
    text
}

#[test]
fn overview_fits_one_page_and_forgets_no_command() {
    let parser = args::command();
    let short = help("distchat -h");
    let long = help("distchat --help");
    assert!(short.lines().count() <= 50 && short.lines().all(|line| line.len() <= 80), "{short}");
    let names: BTreeSet<_> = parser.get_subcommands().map(clap::Command::get_name).chain(["help"]).collect();
    assert_eq!(names, overview::names().collect(), "every command needs a place in overview.rs");
    assert!(names.is_subset(&short.split([' ', ',', '\n']).collect()), "{short}");
    // Scripts read the list of commands from here.
    let listed = long.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    let listed = listed.filter_map(|line| line.split(' ').nth(2)).filter(|name| !name.is_empty());
    assert_eq!(listed.collect::<Vec<_>>(), overview::names().collect::<Vec<_>>());
}

#[test]
fn examples_and_own_options_come_before_global_options() {
    let manual = man::text(args::command(), Some("team")).replace(r"\-", "-").replace(&GLOBAL.to_uppercase(), GLOBAL);
    let short = help("distchat team room -h");
    let long = help("distchat team room --help");
    let asked = help("distchat help team room");
    assert!(!short.contains("--theme") && long.contains("--theme") && asked == long);
    for text in [short, long, manual] {
        let places = ["distchat team room acme/dev", "--keep <TIME>", GLOBAL, "--json"].map(|part| text.find(part));
        assert!(places[0].is_some() && places.is_sorted(), "{text}");
    }
}

#[test]
fn every_command_has_examples_that_parse() {
    let program = HelpPage::program(args::command());
    let mut unused: BTreeSet<_> = examples::COMMANDS.iter().map(layout::row).collect();
    for page in pages(&program) {
        assert!(!page.examples.is_empty(), "`{}` needs an example in examples.rs", page.path);
        for example @ (line, _) in &page.examples {
            unused.remove(example);
            let call = line[line.find("distchat").unwrap()..].split(['|', '<', '>', ')']).next().unwrap();
            if let Err(EarlyExit::Wrong(reason)) = parse(call) {
                panic!("{line}: {reason}");
            }
        }
    }
    assert!(unused.is_empty(), "no command shows {unused:?}");
}

#[test]
fn every_page_is_complete_narrow_and_in_plain_words() {
    for page in pages(&HelpPage::program(args::command())) {
        let text = page.long();
        let mut rows = page.arguments.iter().chain(&page.options);
        assert!(!page.summary.is_empty() && rows.all(|(_, meaning)| !meaning.is_empty()), "undocumented: {text}");
        assert_eq!(text.lines().find(|line| line.len() > 80 || !line.is_ascii()), None);
        let jargon = ["node", "nodes", "peer", "entries", "successor", "held", "homes", "envelope", "conversation"];
        let mut words = text.split(|c: char| !c.is_alphabetic() && c != '_');
        assert_eq!(words.find(|word| jargon.contains(&&*word.to_lowercase())), None, "{text}");
    }
}

#[test]
fn reference_follows_the_help() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/cli.md");
    let generated = reference::generate(&HelpPage::program(args::command()));
    if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
        std::fs::write(&path, &generated).unwrap();
    }
    // By lines, because Git may check the file out with CRLF.
    let is_current = std::fs::read_to_string(path).unwrap().lines().eq(generated.lines());
    assert!(is_current, "docs/reference/cli.md is stale; run: {}", reference::UPDATE);
}
