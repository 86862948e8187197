//! A history that is much longer than the screen.

use distchat_tests::{
    Key, Machine, Modifier, Screen,
    helpers::screen::{SIZE, sit, transcript, write_down},
};

const LINES: usize = 10_000;

/// Returns the numbers of the lines on the screen.
fn numbers(screen: &Screen) -> Vec<usize> {
    let number = |row: &String| {
        let (_, rest) = row.split_once("│ line ")?;
        rest.trim_end_matches('.').parse().ok()
    };
    transcript(screen).iter().filter_map(number).collect()
}

/// Returns whether these lines fill the screen, without a gap.
fn fills_screen(numbers: &[usize]) -> bool {
    numbers.len() > 15 && numbers.windows(2).all(|pair| pair[0] + 1 == pair[1])
}

#[test]
#[ignore = "slow"]
fn long_history_can_be_read_from_its_start() {
    let launch = Machine::loopback().chat("ann");
    write_down(launch.clone(), (1..=LINES).map(|number| format!("line {number}.")));
    let ann = sit(launch, SIZE);
    let newest = |screen: &Screen| fills_screen(&numbers(screen)) && numbers(screen).last() == Some(&LINES);
    ann.wait("the newest lines", newest);

    ann.key(Key::With(Modifier::Ctrl, &Key::Home));
    let mut page = ann.wait("the first lines", |screen| fills_screen(&numbers(screen)) && numbers(screen)[0] == 1);
    for _ in 0..30 {
        let before = numbers(&page);
        ann.key(Key::PageDown);
        page = ann.wait("the next page", |screen| fills_screen(&numbers(screen)) && numbers(screen)[0] != before[0]);
        let now = numbers(&page);
        // Nothing is left out, and a page is more than a row.
        assert!(now[0] > before[5], "{before:?}, then {now:?}");
        assert!(now[0] <= before[before.len() - 1] + 1, "{before:?}, then {now:?}");
    }

    ann.key(Key::With(Modifier::Ctrl, &Key::End));
    ann.wait("the newest lines", newest);
}
