//! Who must have each text, and who must not. This follows the guide and SECURITY.md, and knows nothing of the code.

use std::collections::{BTreeMap, BTreeSet};

use super::step::{Act, Computer, Form, GENERAL, LIFETIME_DAYS, Person, Room, RoomNumber, Step, Word};

/// For how many days the relay keeps mail.
const RELAY_DAYS: u32 = 30;

/// The number of a step.
pub(super) type Time = usize;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Duty {
    MustHave,
    MayHave,
    /// With the time at which the right to read has ended, if there ever was one.
    MustLack(Option<Time>),
}

#[derive(Clone, Copy)]
enum Right {
    Never,
    Until(Time),
    /// They have left a room, and can open it again.
    Unused,
    Current,
}

#[derive(Clone, Default)]
pub(super) struct Membership {
    pub(super) is_member: bool,
    /// When they last left the team, or were removed.
    pub(super) left_at: Option<Time>,
    pub(super) returned_at: Option<Time>,
    pub(super) key_replaced_at: Option<Time>,
}

#[derive(Clone, Default)]
pub(super) struct ComputerState {
    pub(super) is_running: bool,
    /// The removals and leaves that it may not have heard of.
    unheard: Vec<Departure>,
    /// The same for its backup, if it has one.
    backup: Option<Vec<Departure>>,
    pub(super) restored_at: Option<Time>,
    pub(super) stolen_at: Option<Time>,
}

#[derive(Clone, Copy)]
struct Departure {
    time: Time,
    day: u32,
    /// The computer that has written it.
    witness: Computer,
}

/// Somebody's time in a private room.
#[derive(Clone)]
pub(super) struct Stay {
    pub(super) added_by: Computer,
    pub(super) added_at: Time,
    has_left: bool,
    /// When they left the team, or were shut out.
    ended_at: Option<Time>,
}

#[derive(Clone)]
pub(super) struct Title {
    pub(super) text: String,
    pub(super) writer: Computer,
    pub(super) time: Time,
    pub(super) day: u32,
}

#[derive(Clone, Default)]
pub(super) struct TeamRoom {
    pub(super) is_disappearing: bool,
    /// `None` for an open room.
    pub(super) stays: Option<BTreeMap<Person, Stay>>,
    shut_out: Option<Person>,
    pub(super) title: Option<Title>,
}

/// A message, an edit or a deletion.
#[derive(Clone, Debug)]
pub(super) struct Post {
    pub(super) room: Room,
    /// `None` for a deletion.
    pub(super) word: Option<Word>,
    pub(super) replaces: Option<Word>,
    pub(super) writer: Computer,
    pub(super) time: Time,
    pub(super) day: u32,
    /// The times of the departures that the writer's computer may not have heard of.
    pub(super) unheard: Vec<Time>,
    /// Whether it may be on the writer's computer only, because no program has ended there in order since.
    pub(super) may_be_unsent: bool,
}

#[derive(Clone)]
pub(super) struct Model {
    now: Time,
    pub(super) day: u32,
    pub(super) people: BTreeMap<Person, Membership>,
    pub(super) computers: BTreeMap<Computer, ComputerState>,
    pub(super) rooms: BTreeMap<RoomNumber, TeamRoom>,
    pub(super) posts: Vec<Post>,
    /// The words that were shared as files.
    pub(super) files: BTreeSet<Word>,
}

impl Model {
    /// Ann has created the team on her desktop.
    pub(super) fn new() -> Self {
        let mut people = BTreeMap::from(Person::ALL.map(|person| (person, Membership::default())));
        people.insert(Person::Ann, Membership { is_member: true, ..Membership::default() });
        Self {
            now: 0,
            day: 0,
            people,
            computers: BTreeMap::from([(Person::Ann.desktop(), ComputerState::default())]),
            rooms: BTreeMap::from([(GENERAL, TeamRoom::default())]),
            posts: Vec::new(),
            files: BTreeSet::new(),
        }
    }

    pub(super) fn is_member(&self, person: Person) -> bool {
        self.people[&person].is_member
    }

    /// Whether a member of the team has this computer.
    pub(super) fn is_in_use(&self, computer: Computer) -> bool {
        let is_owned = self.computers.get(&computer).is_some_and(|state| state.stolen_at.is_none());
        is_owned && self.is_member(computer.owner)
    }

    pub(super) fn is_beyond_relay(&self, day: u32) -> bool {
        self.day - day >= RELAY_DAYS
    }

    /// Whether a person's key was replaced, and this computer may not have heard of it.
    pub(super) fn may_lack_new_key(&self, computer: Computer, person: Person) -> bool {
        let replaced_at = self.people[&person].key_replaced_at;
        let unheard = &self.computers[&computer].unheard;
        unheard.iter().any(|departure| Some(departure.time) == replaced_at)
    }

    /// Whether a person is out of the team, and this computer may not have heard of it while the relay had it.
    pub(super) fn may_have_missed_departure(&self, computer: Computer, person: Person) -> bool {
        self.missed_departure(computer, person).is_some()
    }

    fn missed_departure(&self, computer: Computer, person: Person) -> Option<&Departure> {
        let left_at = self.people[&person].left_at.filter(|_| !self.is_member(person))?;
        let departure = self.computers[&computer].unheard.iter().find(|departure| departure.time == left_at)?;
        self.is_beyond_relay(departure.day).then_some(departure)
    }

    /// Whether no member may have a person's removal any more. The remover lacks it only after a restore.
    pub(super) fn may_have_lost_removal(&self, person: Person) -> bool {
        let has_missed_removal = |computer: &Computer| {
            let departure = self.missed_departure(*computer, person);
            departure.is_some_and(|departure| departure.witness.owner != person)
        };
        self.computers.keys().filter(|computer| self.is_in_use(**computer)).all(has_missed_removal)
    }

    pub(super) fn stay(&self, person: Person, room: RoomNumber) -> Option<&Stay> {
        self.rooms.get(&room)?.stays.as_ref()?.get(&person)
    }

    /// Whether a post may be in a group message that was begun before somebody left the team and returned.
    pub(super) fn is_in_group_before_return(&self, post: &Post, person: Person) -> bool {
        let Membership { left_at: Some(left_at), returned_at: Some(returned_at), .. } = self.people[&person] else {
            return false;
        };
        let is_group = matches!(&post.room, Room::Between(people) if people.len() > 2);
        let original = self.original_of(post);
        is_group && (original.time < returned_at || original.unheard.contains(&left_at))
    }

    pub(super) fn post_of(&self, word: Word) -> Option<&Post> {
        self.posts.iter().find(|post| post.word == Some(word))
    }

    /// Returns the message that a post changes, or else the post itself.
    pub(super) fn original_of<'a>(&'a self, post: &'a Post) -> &'a Post {
        post.replaces.and_then(|word| self.post_of(word)).unwrap_or(post)
    }

    pub(super) fn is_replaced(&self, word: Word) -> bool {
        self.posts.iter().any(|post| post.replaces == Some(word))
    }

    pub(super) fn is_reader(&self, person: Person, room: &Room) -> bool {
        matches!(self.right(person, room), Right::Current)
    }

    fn right(&self, person: Person, room: &Room) -> Right {
        let membership = &self.people[&person];
        let as_colleague =
            if membership.is_member { Right::Current } else { membership.left_at.map_or(Right::Never, Right::Until) };
        let number = match room {
            Room::Between(people) if people.contains(&person) => return as_colleague,
            Room::Between(_) => return Right::Never,
            Room::Team(number) => number,
        };
        let Some(room) = self.rooms.get(number) else { return Right::Never };
        let Some(stays) = &room.stays else { return as_colleague };
        match stays.get(&person) {
            None => Right::Never,
            Some(Stay { ended_at: Some(end), .. }) => Right::Until(*end),
            Some(Stay { has_left: true, .. }) => Right::Unused,
            Some(_) => Right::Current,
        }
    }

    pub(super) fn duty(&self, computer: Computer, post: &Post) -> Duty {
        let age = self.day - post.day;
        let is_disappearing = matches!(&post.room, Room::Team(number) if self.rooms[number].is_disappearing);
        let is_erased = is_disappearing && 4 * age > 5 * LIFETIME_DAYS;
        let may_be_erased = is_disappearing && age >= LIFETIME_DAYS;
        let right = match (self.right(computer.owner, &post.room), self.computers[&computer].stolen_at) {
            (Right::Never, _) => Right::Never,
            (_, Some(theft)) => Right::Until(theft),
            (right, None) => right,
        };
        match right {
            _ if is_erased => Duty::MustLack(None),
            Right::Never => Duty::MustLack(None),
            Right::Until(end) if post.time > end => Duty::MustLack(Some(end)),
            Right::Until(_) | Right::Unused => Duty::MayHave,
            Right::Current if may_be_erased => Duty::MayHave,
            Right::Current => Duty::MustHave,
        }
    }

    /// Whether a step makes sense now. One that does not is skipped, so a story with steps left out is still a story.
    pub(super) fn allows(&self, step: &Step) -> bool {
        let Step::At(computer, act) = step else { return true };
        let Some(state) = self.computers.get(computer) else { return false };
        let me = computer.owner;
        let is_in = |room: &RoomNumber| self.is_reader(me, &Room::Team(*room));
        let is_in_private = |room: &RoomNumber| is_in(room) && self.stay(me, *room).is_some();
        let is_colleague = |person: &Person| *person != me && self.is_member(*person);
        let is_owner_online = me == Person::Ann && state.is_running;
        match act {
            Act::Start(_) => !state.is_running,
            Act::Stop | Act::Kill => state.is_running,
            _ if !self.is_in_use(*computer) => false,
            Act::Write { room, .. } => self.can_write(me, room),
            Act::Edit { old, .. } | Act::Delete(old) => self.can_change(*computer, *old),
            Act::CreateOpen { .. } | Act::Backup => true,
            Act::CreatePrivate { with, .. } => is_colleague(with),
            Act::Rename { room, .. } => is_in(room) && self.rooms[room].title.is_none(),
            Act::Add { room, person } => {
                let is_outside = !self.is_reader(*person, &Room::Team(*room));
                is_in_private(room) && is_colleague(person) && is_outside && self.rooms[room].shut_out.is_none()
            }
            Act::ShutOut { room, person, .. } => {
                let is_inside = self.is_reader(*person, &Room::Team(*room));
                let is_first = is_in_private(room) && self.rooms[room].shut_out.is_none();
                state.is_running && is_first && is_colleague(person) && is_inside
            }
            Act::LeaveRoom(room) => is_in_private(room),
            Act::Admit(person) => me == Person::Ann && !self.is_member(*person),
            Act::Remove(person) => is_owner_online && is_colleague(person),
            Act::LeaveTeam => me != Person::Ann && state.is_running,
            Act::LinkLaptop => me != Person::Dee && !self.computers.contains_key(&me.laptop()),
            Act::Restore => state.backup.is_some(),
            Act::ReplaceKey { person, .. } => {
                is_owner_online && is_colleague(person) && self.is_in_use(person.laptop())
            }
        }
    }

    fn can_write(&self, person: Person, room: &Room) -> bool {
        let are_all_members = match room {
            Room::Between(people) => people.iter().all(|person| self.is_member(*person)),
            Room::Team(_) => true,
        };
        are_all_members && self.is_reader(person, room)
    }

    /// A message is changed at most once, on the computer and with the key that have written it.
    fn can_change(&self, computer: Computer, word: Word) -> bool {
        let Some(post) = self.post_of(word) else { return false };
        let is_own = post.writer == computer && !self.has_changed_since(computer, post.time);
        let is_original = post.replaces.is_none() && !self.is_replaced(word);
        let is_shown = self.duty(computer, post) == Duty::MustHave;
        is_own && is_original && is_shown && self.can_write(computer.owner, &post.room)
    }

    /// Whether a computer has lost its disk, its owner, its key or its team since then.
    pub(super) fn has_changed_since(&self, computer: Computer, time: Time) -> bool {
        let state = &self.computers[&computer];
        let owner = &self.people[&computer.owner];
        let changes = [state.restored_at, state.stolen_at, owner.key_replaced_at, owner.left_at];
        changes.into_iter().flatten().any(|change| change > time)
    }

    /// Takes in a step that the program has reported as done.
    pub(super) fn apply(&mut self, step: &Step) {
        self.now += 1;
        match step {
            Step::Days(days) => {
                self.stop_all();
                self.day += days;
            }
            Step::At(computer, act) => {
                if self.computers[computer].is_running && !matches!(act, Act::Stop | Act::Kill) {
                    self.catch_up(*computer);
                }
                if matches!(act, Act::ShutOut { .. } | Act::Remove(_) | Act::LeaveTeam | Act::ReplaceKey { .. }) {
                    self.note_departure(*computer);
                }
                self.apply_act(*computer, act);
            }
        }
    }

    fn apply_act(&mut self, computer: Computer, act: &Act) {
        let now = self.now;
        let me = computer.owner;
        let stay = Stay { added_by: computer, added_at: now, has_left: false, ended_at: None };
        match act {
            Act::Start(_) => {
                self.state_mut(computer).is_running = true;
                self.catch_up(computer);
            }
            Act::Stop => self.stop(computer),
            Act::Kill => self.state_mut(computer).is_running = false,
            Act::Write { room, word, form } => {
                if *form == Form::File {
                    self.files.insert(*word);
                }
                self.post(computer, room.clone(), Some(*word), None);
            }
            Act::Edit { old, new } => self.change(computer, *old, Some(*new)),
            Act::Delete(old) => self.change(computer, *old, None),
            Act::CreateOpen { room, is_disappearing } => {
                self.rooms.insert(*room, TeamRoom { is_disappearing: *is_disappearing, ..TeamRoom::default() });
            }
            Act::CreatePrivate { room, is_disappearing, with } => {
                let stays = Some(BTreeMap::from([(me, stay.clone()), (*with, stay)]));
                self.rooms.insert(*room, TeamRoom { is_disappearing: *is_disappearing, stays, ..TeamRoom::default() });
            }
            Act::Rename { room, title } => {
                self.room_mut(*room).title =
                    Some(Title { text: title.clone(), writer: computer, time: now, day: self.day });
            }
            Act::Add { room, person } => {
                self.stays_mut(*room).insert(*person, stay);
            }
            Act::ShutOut { room, person, fresh } => self.shut_out(*room, *person, *fresh, &stay),
            Act::LeaveRoom(room) => self.stays_mut(*room).get_mut(&me).unwrap().has_left = true,
            Act::Admit(person) => {
                let membership = self.people.get_mut(person).unwrap();
                membership.is_member = true;
                membership.returned_at = membership.left_at.map(|_| now);
                self.computers.entry(person.desktop()).or_default();
            }
            Act::Remove(person) => self.leave_team(*person),
            Act::LeaveTeam => self.leave_team(me),
            Act::LinkLaptop => {
                self.stop(computer);
                // A backup from before the link would make a clone, which its user has to accept.
                self.state_mut(computer).backup = None;
                self.computers.insert(me.laptop(), self.computers[&computer].clone());
            }
            Act::Backup => {
                let state = self.state_mut(computer);
                state.backup = Some(state.unheard.clone());
            }
            Act::Restore => {
                let state = self.state_mut(computer);
                state.is_running = false;
                state.unheard = state.backup.clone().unwrap();
                state.restored_at = Some(now);
            }
            Act::ReplaceKey { person, .. } => {
                self.stop(person.desktop());
                self.stop(person.laptop());
                self.state_mut(person.desktop()).backup = None;
                self.state_mut(person.laptop()).stolen_at = Some(now);
                self.people.get_mut(person).unwrap().key_replaced_at = Some(now);
            }
        }
    }

    /// A computer hears only of what the relay still has.
    fn catch_up(&mut self, computer: Computer) {
        let today = self.day;
        self.state_mut(computer).unheard.retain(|departure| today - departure.day >= RELAY_DAYS);
    }

    fn note_departure(&mut self, witness: Computer) {
        let departure = Departure { time: self.now, day: self.day, witness };
        for (computer, state) in &mut self.computers {
            if *computer != witness {
                state.unheard.push(departure);
            }
            if let Some(backup) = &mut state.backup {
                backup.push(departure);
            }
        }
    }

    fn post(&mut self, writer: Computer, room: Room, word: Option<Word>, replaces: Option<Word>) {
        let state = &self.computers[&writer];
        self.posts.push(Post {
            room,
            word,
            replaces,
            writer,
            time: self.now,
            day: self.day,
            unheard: state.unheard.iter().map(|departure| departure.time).collect(),
            may_be_unsent: state.is_running,
        });
    }

    fn change(&mut self, writer: Computer, old: Word, new: Option<Word>) {
        let original = self.post_of(old).unwrap().clone();
        self.post(writer, original.room.clone(), new, Some(old));
        // A change disappears together with its message.
        let is_disappearing = matches!(original.room, Room::Team(number) if self.rooms[&number].is_disappearing);
        if is_disappearing {
            self.posts.last_mut().unwrap().day = original.day;
        }
    }

    fn shut_out(&mut self, room: RoomNumber, person: Person, fresh: RoomNumber, new_stay: &Stay) {
        let mut fresh_room = self.rooms[&room].clone();
        fresh_room.title = None;
        let stays = fresh_room.stays.as_mut().unwrap();
        stays.remove(&person);
        for stay in stays.values_mut().filter(|stay| stay.ended_at.is_none()) {
            stay.clone_from(new_stay);
        }
        self.rooms.insert(fresh, fresh_room);
        self.room_mut(room).shut_out = Some(person);
        self.stays_mut(room).get_mut(&person).unwrap().ended_at = Some(new_stay.added_at);
    }

    fn leave_team(&mut self, person: Person) {
        let membership = self.people.get_mut(&person).unwrap();
        membership.is_member = false;
        membership.left_at = Some(self.now);
        for stays in self.rooms.values_mut().filter_map(|room| room.stays.as_mut()) {
            if let Some(stay) = stays.get_mut(&person) {
                stay.ended_at.get_or_insert(self.now);
            }
        }
    }

    fn stop_all(&mut self) {
        for computer in self.computers.clone().into_keys() {
            self.stop(computer);
        }
    }

    fn stop(&mut self, computer: Computer) {
        let was_running = std::mem::take(&mut self.state_mut(computer).is_running);
        if !was_running {
            return;
        }
        for at in 0..self.posts.len() {
            let post = &self.posts[at];
            if post.writer == computer && !self.has_changed_since(computer, post.time) {
                self.posts[at].may_be_unsent = false;
            }
        }
    }

    fn state_mut(&mut self, computer: Computer) -> &mut ComputerState {
        self.computers.get_mut(&computer).unwrap()
    }

    fn room_mut(&mut self, room: RoomNumber) -> &mut TeamRoom {
        self.rooms.get_mut(&room).unwrap()
    }

    fn stays_mut(&mut self, room: RoomNumber) -> &mut BTreeMap<Person, Stay> {
        self.room_mut(room).stays.as_mut().unwrap()
    }
}
