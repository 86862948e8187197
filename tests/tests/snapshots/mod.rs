//! What every command prints and returns: on a pipe, with `--json`, and at a terminal.
//!
//! Each file in `scenes/` is a list of commands, which run on the profiles of release 0.6. `expected/` has their output. Scripts
//! rely on exit codes, on JSON and on a piped stdout, so a break of those needs an upgrade step in the changelog. After a change on purpose,
//! `INSTA_UPDATE=always cargo test --test main snapshots:: -- --ignored` writes the files again.

mod masks;
mod player;
mod scene;

use std::fs;

use distchat_tests::{Machine, binary::workspace, skip};

use self::player::{Mode, Player};

fn check(name: &str) {
    if !skip::clocks_or_skip() {
        return;
    }
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path("expected");
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    let steps = scene::read(name);
    for mode in [Mode::Pipe, Mode::Json, Mode::Terminal] {
        // Servers have their usual ports to themselves there.
        let Some(lan) = skip::loopback_or_skip() else { return };
        let transcript = Player::new(lan.host(0), mode).play(&steps);
        settings.bind(|| insta::assert_snapshot!(format!("{name}-{}", mode.name()), transcript));
    }
}

macro_rules! scenes {
    ($($name:ident),+) => {
        const SCENES: &[&str] = &[$(stringify!($name)),+];
        $(
            #[test]
            #[ignore = "slow"]
            fn $name() {
                check(stringify!($name));
            }
        )+
    };
}

scenes!(messages, files, teams, private, invitations, profile, devices, servers, slash);

#[test]
fn every_command_is_in_a_scene() {
    let steps: Vec<_> = SCENES.iter().flat_map(|name| scene::read(name)).collect();
    let recorded: Vec<&str> = steps.iter().filter_map(scene::Step::recorded).collect();
    let is_recorded = |words: &str| {
        let spaced = |line: &&str| format!(" {} ", line.replace(['\'', '"'], " "));
        recorded.iter().map(spaced).any(|line| line.contains(&format!(" {words} ")))
    };

    let reference = fs::read_to_string(workspace().join("docs/reference/cli.md")).unwrap();
    let usages = reference.lines().filter_map(|line| line.strip_prefix("Usage: `"));
    let commands = usages.filter_map(|usage| usage.split(" [").next());

    let help = Machine::loopback().chat("ann").plain().options(["--linger", "0"]).run(b"/help\n").stdout;
    let first_words = help.iter().filter_map(|line| line.split_whitespace().next());
    let slash_commands = first_words.filter(|word| word.starts_with('/'));

    let all: Vec<&str> = commands.chain(slash_commands).collect();
    let missing: Vec<_> = all.iter().filter(|command| !is_recorded(command)).collect();
    assert!(all.len() > 120, "only {} commands were found", all.len());
    assert!(missing.is_empty(), "no scene has {missing:?}");
}
