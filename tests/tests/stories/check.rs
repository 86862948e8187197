//! The end of a story: all computers are online in turn, and then together. Each is compared with the model both times.

use std::{
    collections::BTreeSet,
    fmt,
    time::{Duration, Instant},
};

use distchat_tests::{PATIENCE, helpers::team::GENERAL};

use super::{
    agreement::{Comparison, Delivered},
    excuses::{Breach, Case, Meeting},
    model::{Duty, Post},
    player::Player,
    step::{Act, Computer, Place, Room, Step, Word},
    view::View,
};

/// How long a computer that is alone has to take in the mail that it has fetched.
const PATIENCE_ALONE: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A rightful reader lacks a text, and was not told.
    Missing,
    /// Somebody else has it.
    Leaked,
    /// Two ways to read disagree.
    Disagreement,
    /// A command has reported success, and had no effect.
    NoEffect,
    /// A command that has to work has failed.
    Failed,
}

#[derive(Clone)]
pub(super) struct Finding {
    pub(super) kind: Kind,
    /// The computer and the word, as far as it has them. They stay the same when a story is shortened.
    pub(super) subject: (Option<Computer>, Option<Word>),
    pub(super) text: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:?}: {}", self.kind, self.text)
    }
}

#[derive(Default)]
pub(super) struct Verdict {
    pub(super) findings: Vec<Finding>,
    /// The names of the excuses that were needed.
    pub(super) excuses: BTreeSet<&'static str>,
}

/// Ends at the first computer that has findings.
pub(super) fn check(player: &mut Player) -> Verdict {
    let computers: Vec<Computer> = player.model.computers.keys().copied().collect();
    let mut check =
        Check { player, delivered: Delivered::new(), shown_alone: BTreeSet::new(), verdict: Verdict::default() };
    for computer in &computers {
        check.play(*computer, Act::Stop);
    }
    // The first turn leaves at the relay what is still unsent.
    for computer in &computers {
        check.play(*computer, Act::Start(Place::Home));
        check.play(*computer, Act::Stop);
    }
    for computer in &computers {
        check.play(*computer, Act::Start(Place::Home));
        if !check.passes(*computer, Meeting::InTurn) {
            return check.verdict;
        }
        check.play(*computer, Act::Stop);
    }
    for computer in &computers {
        check.play(*computer, Act::Start(Place::Office));
    }
    // Those who must lack texts come last, when all that could reach them has.
    let (members, others): (Vec<_>, Vec<_>) = computers.iter().partition(|computer| check.is_in_use(**computer));
    for computer in members.into_iter().chain(others) {
        if !check.passes(computer, Meeting::Together) {
            break;
        }
    }
    check.verdict
}

struct Check<'a> {
    player: &'a mut Player,
    delivered: Delivered,
    /// The words that a rightful reader has shown while online alone.
    shown_alone: BTreeSet<Word>,
    verdict: Verdict,
}

impl Check<'_> {
    fn play(&mut self, computer: Computer, act: Act) {
        self.player.play(&Step::At(computer, act));
    }

    fn is_in_use(&self, computer: Computer) -> bool {
        self.player.model.is_in_use(computer)
    }

    /// Looks again and again, since messages may still be on their way.
    fn passes(&mut self, computer: Computer, meeting: Meeting) -> bool {
        let deadline = Instant::now() + if meeting == Meeting::InTurn { PATIENCE_ALONE } else { PATIENCE };
        loop {
            let verdict = self.look(computer, meeting);
            let is_final = verdict.findings.iter().any(|finding| finding.kind == Kind::Leaked);
            if verdict.findings.is_empty() || is_final || Instant::now() > deadline {
                self.verdict.excuses.extend(verdict.excuses);
                self.verdict.findings = verdict.findings;
                let has_passed = self.verdict.findings.is_empty();
                if !has_passed {
                    // The script ends with what the computer has.
                    self.player.world.run(computer, &["search", Word::COMMON, "-n", "1000"]);
                }
                return has_passed;
            }
            std::thread::sleep(Duration::from_secs(2));
        }
    }

    fn look(&mut self, computer: Computer, meeting: Meeting) -> Verdict {
        let view = View::read(&self.player.world, computer);
        let within_reach = if meeting == Meeting::Together { self.shown_alone.clone() } else { BTreeSet::new() };
        let verdict = Verdict::default();
        let mut look = Look { player: self.player, computer, meeting, view: &view, within_reach, verdict };
        look.texts();
        let is_in_use = self.is_in_use(computer);
        if is_in_use {
            look.members();
            look.titles();
        }
        self.shown_alone.extend(look.rightly_shown());
        let mut verdict = look.verdict;
        if is_in_use && verdict.findings.is_empty() {
            let mut comparison = Comparison { world: &mut self.player.world, computer, view: &view };
            for difference in comparison.differences(&mut self.delivered) {
                let text = format!("{computer}, online {meeting:?}: {difference}");
                verdict.findings.push(Finding { kind: Kind::Disagreement, subject: (Some(computer), None), text });
            }
        }
        verdict
    }
}

/// One look at one computer.
struct Look<'a> {
    player: &'a Player,
    computer: Computer,
    meeting: Meeting,
    view: &'a View,
    /// The words that the other computers that are online have.
    within_reach: BTreeSet<Word>,
    verdict: Verdict,
}

impl<'a> Look<'a> {
    fn texts(&mut self) {
        let model = &self.player.model;
        for post in &model.posts {
            match model.duty(self.computer, post) {
                Duty::MustHave => self.must_have(post),
                Duty::MustLack(since) => self.must_lack(post, since),
                Duty::MayHave => {}
            }
        }
    }

    /// Returns the words that this computer shows, and can pass on.
    fn rightly_shown(&self) -> Vec<Word> {
        let model = &self.player.model;
        let is_current =
            |post: &&Post| model.duty(self.computer, post) == Duty::MustHave && !self.is_told_of_earlier_group(post);
        let words = model.posts.iter().filter(is_current).filter_map(|post| post.word);
        words.filter(|word| self.view.shown.contains(word)).collect()
    }

    fn must_have(&mut self, post: &'a Post) {
        let is_shown = |word| self.view.shown.contains(&word);
        let is_lacking = post.word.is_some_and(|word| !is_shown(word) && !self.player.model.is_replaced(word));
        // A new caption leaves the file, which has the word, too.
        let is_kept_for_file = |old| post.word.is_some() && self.player.model.files.contains(&old);
        let is_still_on_disk = |old| self.view.on_disk.contains(&old) && !is_kept_for_file(old);
        let is_unchanged = post.replaces.is_some_and(|old| is_shown(old) || is_still_on_disk(old));
        let is_told = self.is_told_of_gap(post) || self.is_told_of_earlier_group(post) || self.is_told_to_meet(post);
        if !(is_lacking || is_unchanged) || is_told {
            return;
        }
        let is_within_reach = post.word.is_some_and(|word| self.within_reach.contains(&word));
        let first = self.first_in_room(post);
        let has_room = self.has_room(post);
        let breach = Breach::Missing { post, first, has_room, has_original: is_unchanged, is_within_reach };
        let kind = if is_unchanged { Kind::NoEffect } else { Kind::Missing };
        self.report(kind, breach, &format!("lacks {post:?}"));
    }

    fn must_lack(&mut self, post: &Post, since: Option<usize>) {
        let Some(word) = post.word else { return };
        let is_here = self.view.shown.contains(&word) || self.view.on_disk.contains(&word);
        let is_thief = self.player.model.computers[&self.computer].stolen_at.is_some();
        let is_named = names_as_reader(&self.player.sent[&word].warnings, self.computer.owner.name());
        // Only a team's private room still takes a post that it knows the wrong person to read.
        let is_private_team_room =
            matches!(post.room, Room::Team(number) if self.player.model.rooms[&number].stays.is_some());
        let was_warned = is_private_team_room && since.is_some() && is_named && !is_thief;
        if is_here && !was_warned {
            self.report(Kind::Leaked, Breach::Leaked { post, since }, &format!("has {post:?}"));
        }
    }

    /// Returns the name that a post's room has on all computers. Conversations have none.
    fn room_name(&self, post: &Post) -> Option<&String> {
        let word = post.replaces.or(post.word)?;
        Some(&self.player.sent[&word].room).filter(|name| !name.starts_with("dm/"))
    }

    fn first_in_room(&self, post: &'a Post) -> &'a Post {
        let name = self.room_name(post);
        let is_in_room = |other: &&Post| other.room == post.room && self.room_name(other) == name;
        self.player.model.posts.iter().find(is_in_room).unwrap_or(post)
    }

    fn has_room(&self, post: &Post) -> bool {
        self.room_name(post).is_none_or(|name| self.view.histories.contains_key(name))
    }

    /// The notice in a team's open room also speaks of direct messages and invitations.
    fn is_told_of_gap(&self, post: &Post) -> bool {
        let own_history = self.room_name(post).and_then(|name| self.view.histories.get(name));
        let history = own_history.or(self.view.histories.get(GENERAL));
        let is_told = history.is_some_and(|history| history.tells_of_missing_days);
        let model = &self.player.model;
        let needs_old_mail = model.is_beyond_relay(model.original_of(post).day) || !self.has_room(post);
        self.meeting == Meeting::InTurn && is_told && needs_old_mail
    }

    /// A room without other members waits until its creator's devices meet.
    fn is_told_to_meet(&self, post: &Post) -> bool {
        let Room::Team(number) = post.room else { return false };
        self.meeting == Meeting::InTurn && self.player.rooms_for_later.contains(&number)
    }

    fn is_told_of_earlier_group(&self, post: &Post) -> bool {
        let history = self.room_name(post).and_then(|name| self.view.histories.get(name));
        let is_told = history.is_some_and(|history| history.tells_of_nothing_new);
        is_told && self.player.model.is_in_group_before_return(post, self.computer.owner)
    }

    fn members(&mut self) {
        let listed = self.player.listed_members(self.computer);
        let mut expected = BTreeSet::new();
        for (person, key) in &self.player.keys {
            if self.player.model.is_member(*person) {
                expected.insert(key.clone());
            } else if listed.contains(key) {
                let breach =
                    Breach::StillListed { person: *person, is_within_reach: self.is_removal_within_reach(key) };
                self.report(Kind::NoEffect, breach, &format!("still lists {}", person.name()));
                // That is judged now, and needs no second finding below.
                expected.insert(key.clone());
            }
        }
        if listed != expected {
            self.add_finding(Kind::NoEffect, None, &format!("lists the members {listed:?}, and not {expected:?}"));
        }
    }

    /// Whether a member's computer is online that no longer lists this key.
    fn is_removal_within_reach(&self, key: &str) -> bool {
        let model = &self.player.model;
        let mut in_use = model.computers.keys().filter(|computer| model.is_in_use(**computer));
        self.meeting == Meeting::Together && in_use.any(|computer| !self.player.listed_members(*computer).contains(key))
    }

    fn titles(&mut self) {
        let model = &self.player.model;
        for (number, room) in &model.rooms {
            let Some(title) = &room.title else { continue };
            let name = &self.player.room_names[number];
            let is_here = self.view.histories.contains_key(name);
            let is_reader = model.is_reader(self.computer.owner, &Room::Team(*number));
            let has_title = self.view.team["titles"][name].as_str().is_some_and(|shown| shown.contains(&title.text));
            if is_here && is_reader && !has_title {
                let text = format!("does not call {name} {:?}", title.text);
                self.report(Kind::NoEffect, Breach::OldTitle(title), &text);
            }
        }
    }

    fn report(&mut self, kind: Kind, breach: Breach<'_>, text: &str) {
        let case = Case { model: &self.player.model, meeting: self.meeting, reader: self.computer, breach };
        match case.excuse() {
            Some(name) => {
                self.verdict.excuses.insert(name);
            }
            None => self.add_finding(kind, breach.word(), text),
        }
    }

    fn add_finding(&mut self, kind: Kind, word: Option<Word>, text: &str) {
        let text = format!("{}, online {:?}: {text}", self.computer, self.meeting);
        self.verdict.findings.push(Finding { kind, subject: (Some(self.computer), word), text });
    }
}

/// Whether one of the warnings says that the person with this name can still read.
fn names_as_reader(warnings: &str, name: &str) -> bool {
    let has_name = |warning: &str| warning.split(|letter: char| !letter.is_alphabetic()).any(|word| word == name);
    warnings.lines().any(|warning| warning.contains("can still read") && has_name(warning))
}
