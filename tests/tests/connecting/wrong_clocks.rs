//! Peers whose clocks stand in 1970 and 2100, one, two and three of them, around two users whose clocks are right.
//!
//! The two have talked before. The tests demand what PROTOCOL.md, section 5, promises. Up to two wrong clocks do
//! nothing to them, nor do any number that were never set. Three others outvote them for as long as they stay: the users
//! are told, all messages still arrive and are kept, and it passes when they leave.

use distchat_tests::{
    Chat, Machine, Message, PATIENCE,
    converge::{converged, reported},
    helpers::chats::texts,
    skip,
};

const LONG_AGO: &str = "@1970-01-03 00:00:00";
const YEAR_BEHIND: &str = "-365d";
const FAR_AHEAD: &str = "@2100-01-01 00:00:00";

/// Ann and Bob, who have said something to each other, and peers with these clocks, which have met them both.
struct Company {
    honest: [Chat; 2],
    liars: Vec<Chat>,
    before: Vec<String>,
}

impl Company {
    fn of(clocks: &[&str]) -> Self {
        let machine = Machine::loopback();
        let launch = |name: &str| machine.chat(name).room("general");
        let honest = ["ann", "bob"].map(|name| launch(name).start());
        honest[0].wait_peers(1);
        let before = converse(&honest.each_ref(), "before");
        let mut liars = Vec::new();
        for (n, clock) in clocks.iter().enumerate() {
            liars.push(launch(&format!("liar{n}")).clock(clock).start());
        }
        let company = Self { honest, liars, before };
        for chat in &company.honest {
            wait_clocks(chat, clocks.len() + 1);
        }
        for liar in &company.liars {
            liar.wait_text(company.before.last().unwrap());
        }
        company
    }

    fn all(&self) -> Vec<&Chat> {
        self.honest.iter().chain(&self.liars).collect()
    }

    /// Returns the history that all hold in the end.
    fn history(&self) -> Vec<Message> {
        converged(&self.all(), &reported(self.all()), PATIENCE)
    }
}

/// The chats take turns. Each speaks when it sees what the previous one has said.
fn converse(chats: &[&Chat], topic: &str) -> Vec<String> {
    let lines: Vec<_> = (0..6).map(|turn| format!("{topic} {turn}")).collect();
    for (turn, line) in lines.iter().enumerate() {
        let speaker = chats[turn % chats.len()];
        if let Some(before) = turn.checked_sub(1) {
            speaker.wait_text(&lines[before]);
        }
        speaker.say_and_wait(line);
    }
    lines
}

/// Waits until the chat knows the clocks of `count` peers.
fn wait_clocks(chat: &Chat, count: usize) {
    let deadline = std::time::Instant::now() + PATIENCE;
    loop {
        let answer = chat.ask("/peers", "peers");
        let known = answer["peers"].as_array().unwrap().iter().filter(|peer| peer["clock_offset_ms"].is_i64()).count();
        if known >= count {
            return;
        }
        assert!(std::time::Instant::now() < deadline, "it knows {known} clocks of {count}: {}", chat.report());
        chat.pause(chat.mark(), std::time::Duration::from_millis(100));
    }
}

/// Returns the year of a message's time.
fn year(message: &Message) -> &str {
    message.time.split('-').next().unwrap()
}

#[test]
#[ignore = "slow"]
fn one_or_two_wrong_clocks_do_not_affect_two_right_ones() {
    if !skip::clocks_or_skip() {
        return;
    }
    for clocks in [&[YEAR_BEHIND][..], &[FAR_AHEAD], &[LONG_AGO; 3], &[FAR_AHEAD; 2], &[YEAR_BEHIND, FAR_AHEAD]] {
        let company = Company::of(clocks);
        for liar in &company.liars {
            liar.say_and_wait("what I say is kept, too");
        }
        let lines = converse(&company.honest.each_ref(), "among liars");
        let history = company.history();
        let said: Vec<_> = history.iter().filter(|message| message.text != "what I say is kept, too").collect();
        assert_eq!(history.len() - said.len(), clocks.len(), "{clocks:?}");
        let in_order: Vec<_> = said.iter().map(|message| message.text.as_str()).collect();
        assert_eq!(
            in_order,
            [&company.before[..], &lines[..]].concat(),
            "{clocks:?}: in the order in which they were said"
        );
        for message in said {
            assert_eq!(year(message), year(&first_message(&company)), "{clocks:?}: {message:?}");
            assert!(!message.future, "{clocks:?}: {message:?}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn unset_clock_is_named_and_dates_nothing() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let mut pi = machine.chat("pi").clock(LONG_AGO).start();
    let [ann, bob] = ["ann", "bob"].map(|name| machine.chat(name).start());
    for chat in [&ann, &bob, &pi] {
        wait_clocks(chat, 2);
    }
    pi.wait_told("this computer's clock", PATIENCE);
    // Bob's answers may overtake Ann's lines, and the two leave soon.
    for line in converse(&[&ann, &bob, &pi], "together") {
        pi.wait_text(&line);
    }
    let this_year = Machine::loopback().chat("apart").start().say_and_wait("now");
    for chat in [&ann, &bob] {
        let told = chat.wait_told("is behind, and is ignored", PATIENCE);
        assert!(told.contains(&pi.author()[..8]), "{told}");
        assert!(chat.events().iter().all(|event| event["code"] != "clock-off"), "{}", chat.report());
    }
    drop((ann, bob));
    pi.kill9();
    pi.restart();
    pi.say_and_wait("alone after a restart");
    let history = pi.history();
    assert_eq!(texts(&history)[6..], ["alone after a restart"]);
    assert!(history.iter().all(|message| year(message) == year(&this_year) && !message.future), "{history:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn command_with_an_unset_clock_learns_the_time_before_it_sends() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    let before = ann.say_and_wait("before");
    let sent = machine.chat("pi").clock(LONG_AGO).options(["send", "lobby", "alarm", "--wait", "1"]).run(b"");
    assert_eq!(sent.code, Some(0), "{sent:?}");
    assert!(ann.wait_text("alarm").time >= before.time);
}

/// Returns a message from before there were any liars.
fn first_message(company: &Company) -> Message {
    company.honest[0].wait_text(&company.before[0])
}

#[test]
#[ignore = "slow"]
fn three_wrong_clocks_outvote_two_while_present_and_lose_nothing() {
    if !skip::clocks_or_skip() {
        return;
    }
    for clock in [YEAR_BEHIND, FAR_AHEAD] {
        let mut company = Company::of(&[clock; 3]);
        for chat in &company.honest {
            chat.wait_told("clock", PATIENCE);
        }
        let lines = converse(&company.honest.each_ref(), "outvoted");
        let history = company.history();
        for line in company.before.iter().chain(&lines) {
            assert!(texts(&history).contains(&line.as_str()), "{clock}: {line} is lost");
        }
        company.liars.clear();
        for chat in &company.honest {
            wait_alone(chat);
        }
        let after = converse(&company.honest.each_ref(), "afterwards");
        let history = company.history();
        let of_after: Vec<_> = history.iter().filter(|message| message.text.starts_with("afterwards")).collect();
        assert_eq!(of_after.iter().map(|message| message.text.as_str()).collect::<Vec<_>>(), after);
        for message in &of_after {
            assert_eq!(year(message), year(&first_message(&company)), "{clock}: {message:?}");
            assert!(!message.future, "{clock}: {message:?}");
        }
        assert_eq!(history.len(), 18, "{clock}: all is kept");
        // This has a price: what the two said while they were outvoted and what they say now are separate branches.
        for chat in &company.honest {
            chat.wait_told("from more than one device", PATIENCE);
        }
    }
}

/// Waits until only one peer is left.
fn wait_alone(chat: &Chat) {
    let deadline = std::time::Instant::now() + PATIENCE;
    while chat.ask("/peers", "peers")["peers"].as_array().unwrap().len() > 1 {
        assert!(std::time::Instant::now() < deadline, "they are still there: {}", chat.report());
        chat.pause(chat.mark(), std::time::Duration::from_millis(100));
    }
}
