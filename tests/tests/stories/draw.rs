//! Draws a story from a seed.

use std::collections::BTreeSet;

use distchat_tests::helpers::random::Random;

use super::{
    model::Model,
    step::{Act, Computer, Form, GENERAL, Person, Place, Room, RoomNumber, Step, Word},
};

/// How often somebody sits down at a computer.
const SITTINGS: usize = 16;

pub(super) fn story(seed: u64) -> Vec<Step> {
    let mut draw = Draw {
        random: Random::new(seed),
        model: Model::new(),
        steps: Vec::new(),
        last_room: GENERAL,
        last_person: Person::Bob,
    };
    draw.founding();
    for _ in 0..SITTINGS {
        draw.sitting();
    }
    draw.steps
}

struct Draw {
    random: Random,
    /// The state if all steps so far succeed.
    model: Model,
    steps: Vec<Step>,
    /// The room and the person of the latest change. Acts favour them, since faults lie where two features meet.
    last_room: RoomNumber,
    last_person: Person,
}

impl Draw {
    fn founding(&mut self) {
        let founder = Person::Ann.desktop();
        self.take(Step::At(founder, Act::Start(Place::Office)));
        for person in [Person::Bob, Person::Cyd, Person::Dee] {
            if person != Person::Dee || self.one_in(2) {
                self.take(Step::At(founder, Act::Admit(person)));
            }
        }
        self.take(Step::At(founder, Act::Stop));
        for person in Person::ALL {
            if self.one_in(2) {
                self.take(Step::At(person.desktop(), Act::LinkLaptop));
            }
        }
    }

    fn sitting(&mut self) {
        if self.one_in(8) {
            let days = self.pick(&[1, 3, 12, 40]);
            self.take(Step::Days(days));
        }
        let computers: Vec<Computer> = self.model.computers.keys().copied().collect();
        let computer = self.pick(&computers);
        if !self.one_in(5) {
            let place = self.pick(&[Place::Office, Place::Home, Place::Home]);
            self.take(Step::At(computer, Act::Start(place)));
        }
        if self.model.is_in_use(computer) {
            for _ in 0..2 + self.random.below(3) {
                self.possible_act(computer);
            }
        }
        let stays_on = self.one_in(5);
        if !stays_on {
            let end = if self.one_in(8) { Act::Kill } else { Act::Stop };
            self.take(Step::At(computer, end));
        }
    }

    fn possible_act(&mut self, computer: Computer) {
        const TRIES: usize = 20;
        for _ in 0..TRIES {
            let act = self.act(computer.owner);
            if self.take(Step::At(computer, act)) {
                return;
            }
        }
    }

    /// Returns any act, which may be impossible. Rare preconditions are made up for by a greater weight.
    fn act(&mut self, me: Person) -> Act {
        let unused = self.steps.len();
        let word = Word(unused);
        let person = if self.one_in(2) { self.last_person } else { self.pick(&Person::ALL) };
        let rooms: Vec<RoomNumber> = self.model.rooms.keys().copied().collect();
        let room = if self.one_in(2) { self.last_room } else { self.pick(&rooms) };
        let is_disappearing = self.one_in(5);
        let is_removed_first = self.one_in(2);
        let words: Vec<Word> = self.model.posts.iter().filter_map(|post| post.word).collect();
        let old = if words.is_empty() { word } else { self.pick(&words) };
        let form = self.pick(&[Form::Text, Form::Text, Form::Text, Form::Reply, Form::File]);
        let direct = self.room_with(me, person, 2);
        let group = self.room_with(me, person, 3);
        let weighted = [
            (30, Act::Write { room: Room::Team(room), word, form }),
            (12, Act::Write { room: direct, word, form }),
            (6, Act::Write { room: group, word, form }),
            (10, Act::Edit { old, new: word }),
            (8, Act::Delete(old)),
            (1, Act::CreateOpen { room: unused, is_disappearing }),
            (8, Act::CreatePrivate { room: unused, is_disappearing, with: person }),
            (2, Act::Rename { room, title: format!("Plan {unused}") }),
            (20, Act::Add { room, person }),
            (20, Act::ShutOut { room, person, fresh: unused }),
            (2, Act::LeaveRoom(room)),
            (60, Act::Admit(person)),
            (8, Act::Remove(person)),
            (1, Act::LeaveTeam),
            (2, Act::LinkLaptop),
            (2, Act::Backup),
            (8, Act::Restore),
            (12, Act::ReplaceKey { person, is_removed_first }),
        ];
        let lots: Vec<&Act> = weighted.iter().flat_map(|(weight, act)| std::iter::repeat_n(act, *weight)).collect();
        self.pick(&lots).clone()
    }

    /// Returns a conversation or a group of this size, with both people.
    fn room_with(&mut self, me: Person, person: Person, size: usize) -> Room {
        let mut people = BTreeSet::from([me, person]);
        while people.len() < size {
            people.insert(self.pick(&Person::ALL));
        }
        Room::Between(people.into_iter().collect())
    }

    /// Adds the step if it is possible, and returns whether it is.
    fn take(&mut self, step: Step) -> bool {
        let is_possible = self.model.allows(&step);
        if is_possible {
            self.model.apply(&step);
            self.note_change(&step);
            self.steps.push(step);
        }
        is_possible
    }

    fn note_change(&mut self, step: &Step) {
        match *step {
            Step::At(
                _,
                Act::CreatePrivate { room, with: person, .. }
                | Act::Add { room, person }
                | Act::ShutOut { room, person, .. },
            ) => {
                self.last_room = room;
                self.last_person = person;
            }
            Step::At(_, Act::Remove(person) | Act::ReplaceKey { person, .. }) => self.last_person = person,
            _ => {}
        }
    }

    fn one_in(&mut self, cases: usize) -> bool {
        self.random.below(cases) == 0
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.random.below(items.len())]
    }
}
