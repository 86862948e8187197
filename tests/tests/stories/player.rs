//! Plays the steps of a story with the real program, and tells the model of those that it reports as done.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use distchat_tests::helpers::{command::string_of, team, wait::eventually};

use super::{
    model::Model,
    step::{Act, Computer, Form, GENERAL, LIFETIME_DAYS, Person, Room, RoomNumber, Step, Word},
    view::{self, items},
    world::{Outcome, World},
};

/// What the program has told the writer of a message.
pub(super) struct Sent {
    id: String,
    /// The room's local name on the writer's computer.
    pub(super) room: String,
    pub(super) warnings: String,
}

pub(super) struct Player {
    pub(super) world: World,
    pub(super) model: Model,
    /// The local names of the team's rooms.
    pub(super) room_names: BTreeMap<RoomNumber, String>,
    pub(super) sent: BTreeMap<Word, Sent>,
    /// The rooms of which the creator was told that their other devices get them only later, until somebody is added.
    pub(super) rooms_for_later: BTreeSet<RoomNumber>,
    /// The current keys of those who have ever joined.
    pub(super) keys: BTreeMap<Person, String>,
    /// How many acts were tried, apart from starting and stopping.
    pub(super) attempts: usize,
    pub(super) refused: Vec<Step>,
}

impl Player {
    pub(super) fn new(world: World) -> Self {
        let room_names = BTreeMap::from([(GENERAL, team::GENERAL.to_owned())]);
        Self {
            world,
            model: Model::new(),
            room_names,
            sent: BTreeMap::new(),
            rooms_for_later: BTreeSet::new(),
            keys: BTreeMap::new(),
            attempts: 0,
            refused: Vec::new(),
        }
    }

    pub(super) fn found_team(&mut self) {
        let relay = self.world.relay_address();
        let words = ["--nick", "ann", "team", "create", "acme", "--via", &relay];
        self.world.run(Person::Ann.desktop(), &words).expect_success();
        self.read_key(Person::Ann);
    }

    pub(super) fn play(&mut self, step: &Step) {
        if !self.model.allows(step) {
            return;
        }
        let is_done = match step {
            Step::Days(days) => {
                self.world.pass_days(*days);
                true
            }
            Step::At(computer, act) => self.act(*computer, act),
        };
        if is_done {
            self.model.apply(step);
        } else {
            self.world.note_refusal();
            self.refused.push(step.clone());
        }
    }

    /// Returns whether the program has reported success. A computer may refuse what concerns a room or a person that it
    /// has not heard of: whether it should have, shows in the texts that it has in the end.
    fn act(&mut self, computer: Computer, act: &Act) -> bool {
        if self.world.is_running(computer) && !matches!(act, Act::Stop | Act::Kill) {
            self.sync(computer, team::GENERAL);
        }
        if !matches!(act, Act::Start(_) | Act::Stop | Act::Kill) {
            self.attempts += 1;
        }
        match act {
            Act::Write { room, word, form } => return self.write(computer, room, *word, *form),
            Act::Edit { old, new } => return self.change(computer, *old, Some(*new)),
            Act::Delete(old) => return self.change(computer, *old, None),
            Act::CreateOpen { room, is_disappearing } => return self.create(computer, *room, *is_disappearing, None),
            Act::CreatePrivate { room, is_disappearing, with } => {
                return self.create(computer, *room, *is_disappearing, Some(*with));
            }
            Act::Rename { room, title } => {
                return self.world.run(computer, &["team", "rename", &self.room_names[room], title]).is_success();
            }
            Act::Add { room, person } => {
                let who = self.name_of(*person);
                let is_added = self.world.run(computer, &["invite", &self.room_names[room], &who]).is_success();
                if is_added {
                    self.rooms_for_later.remove(room);
                }
                return is_added;
            }
            Act::ShutOut { room, person, fresh } => {
                let who = self.name_of(*person);
                let outcome = self.world.run(computer, &["remove", &self.room_names[room], &who, "--yes"]);
                return self.note_room(*fresh, &outcome);
            }
            Act::LeaveRoom(room) => return self.world.enter(computer, &self.room_names[room], "/leave").is_success(),
            Act::Start(place) => {
                self.world.carry(computer, *place);
                self.start(computer);
            }
            Act::Stop => self.world.stop(computer),
            Act::Kill => self.world.kill(computer),
            Act::Admit(person) => return self.admit(computer, *person),
            Act::Remove(person) => {
                let outcome = self.remove(computer, *person);
                let is_key_unknown = outcome.stderr.contains("the team has no member");
                if is_key_unknown && self.model.may_lack_new_key(computer, *person) {
                    return false;
                }
                outcome.expect_success();
            }
            Act::LeaveTeam => {
                self.world.run(computer, &["team", "leave", "acme", "--yes"]).expect_success();
            }
            Act::LinkLaptop => self.world.link(computer.owner),
            Act::Backup => {
                let file = self.world.path(computer, "backup");
                self.world.run(computer, &["backup", &file, "--force"]).expect_success();
            }
            Act::Restore => {
                let file = self.world.path(computer, "backup");
                self.world.lose_disk(computer);
                self.world.run(computer, &["restore", &file]).expect_success();
            }
            Act::ReplaceKey { person, is_removed_first } => self.replace_key(computer, *person, *is_removed_first),
        }
        true
    }

    /// Starts a daemon, and fetches the mail of each room, also of those that the mail brings.
    fn start(&mut self, computer: Computer) {
        self.world.start(computer);
        self.sync(computer, team::GENERAL);
        if !self.model.is_in_use(computer) {
            return;
        }
        let mut synced = vec![team::GENERAL.to_owned()];
        loop {
            let mut rooms = view::team_rooms(&view::team(&self.world, computer));
            rooms.retain(|room| !synced.contains(room));
            if rooms.is_empty() {
                return;
            }
            for room in &rooms {
                self.sync(computer, room);
            }
            synced.extend(rooms);
        }
    }

    /// A failure is no finding by itself: there may be missing days, or the computer may be out of the team.
    fn sync(&self, computer: Computer, room: &str) {
        // The mail is always awaited. Others get time to give a former member what they should not.
        let patience = if self.model.is_in_use(computer) { "0" } else { "2" };
        self.world.ask(computer, &["history", room, "--sync", "-n", "1", "--linger", patience], "");
    }

    fn write(&mut self, computer: Computer, room: &Room, word: Word, form: Form) -> bool {
        let name = self.room_name(computer.owner, room);
        let mut outcome = self.post(computer, &name, word, form);
        if let Some(person) = replaced_addressee(computer.owner, room, &outcome) {
            let key = self.keys[&person].clone();
            self.world.run(computer, &["rebind", person.name(), &key]).expect_success();
            outcome = self.post(computer, &name, word, form);
        }
        let text = word.text();
        let has_text = |object: &&serde_json::Value| object["text"] == text || object["caption"] == text;
        let Some(message) = outcome.objects.iter().find(has_text) else { return false };
        let [id, room] = ["id", "room"].map(|field| message[field].as_str().unwrap().to_owned());
        self.world.script.capture(&word.to_string(), "id", &id);
        self.sent.insert(word, Sent { id, room, warnings: outcome.stderr });
        true
    }

    fn post(&mut self, computer: Computer, room: &str, word: Word, form: Form) -> Outcome {
        let text = word.text();
        match form {
            Form::Text => self.world.run(computer, &["send", room, &text]),
            Form::Reply => self.world.enter(computer, room, &format!("/reply {text}")),
            Form::File => {
                let file = self.world.path(computer, "file.txt");
                self.world.script.line(format!("echo {word} >{}", self.world.script.quote(&[&file])));
                fs::write(&file, format!("{word}\n")).unwrap();
                self.world.run(computer, &["share", room, &file, "--caption", &text])
            }
        }
    }

    fn change(&mut self, computer: Computer, old: Word, new: Option<Word>) -> bool {
        let id = self.sent[&old].id.clone();
        let room = self.sent[&old].room.clone();
        let Some(new) = new else { return self.world.run(computer, &["delete", &room, "--id", &id]).is_success() };
        let outcome = self.world.run(computer, &["edit", &room, "--id", &id, &new.text()]);
        let is_done = outcome.is_success();
        self.sent.insert(new, Sent { id, room, warnings: outcome.stderr });
        is_done
    }

    fn create(&mut self, computer: Computer, room: RoomNumber, is_disappearing: bool, with: Option<Person>) -> bool {
        let name = format!("acme/room{room}");
        let lifetime = format!("{LIFETIME_DAYS}d");
        let colleague = with.map(|person| self.name_of(person));
        let mut words = vec!["team", "room", &name];
        if is_disappearing {
            words.extend(["--keep", &lifetime]);
        }
        if let Some(colleague) = &colleague {
            words.extend(["--private", "--with", colleague]);
        }
        let outcome = self.world.run(computer, &words);
        self.note_room(room, &outcome)
    }

    fn note_room(&mut self, room: RoomNumber, outcome: &Outcome) -> bool {
        if outcome.is_success() {
            let joined = outcome.objects.iter().find(|object| object["event"] == "joined");
            let name = joined.map_or_else(|| outcome.text("room"), |joined| joined["room"].as_str().unwrap().into());
            self.world.script.capture(&format!("room{room}"), "room", &name);
            self.room_names.insert(room, name);
            if outcome.stderr.contains("your other devices get") {
                self.rooms_for_later.insert(room);
            }
        }
        outcome.is_success()
    }

    /// If no member is online, the request and its answer go through the relay. Returns whether the invitation was used.
    fn admit(&mut self, admin: Computer, person: Person) -> bool {
        let newcomer = person.desktop();
        if !self.world.is_running(admin) {
            self.world.run(admin, &["history", team::GENERAL, "--sync"]);
        }
        let invitation = self.world.run(admin, &["team", "invite", "acme"]).expect_success().text("invitation");
        self.world.script.capture("invitation", "invitation", &invitation);
        let accepted = self.world.run(newcomer, &["--nick", person.name(), "accept", &invitation]);
        let is_unaware = |computer| {
            self.model.may_have_missed_departure(computer, person)
                && self.listed_members(computer).contains(&self.keys[&person])
        };
        let is_unused = accepted.stderr.contains("this invitation was not used");
        if is_unused && is_unaware(admin) && is_unaware(newcomer) {
            return false;
        }
        let mut is_outdated = accepted.stderr.contains("from before you left");
        if !accepted.is_success() && !is_outdated {
            eventually("the newcomer has an answer", || {
                self.world.run(admin, &["history", team::GENERAL, "--sync"]);
                let standing = self.world.run(newcomer, &["team"]).field("teams")[0]["standing"].clone();
                is_outdated = standing["refused"] == "outdated";
                is_outdated || standing == "member"
            });
        }
        // The admin had not heard that they had left. The refusal says to ask for a new invitation.
        if is_outdated {
            return self.admit(admin, person);
        }
        self.read_key(person);
        true
    }

    /// Returns the keys that a computer lists as the team's members.
    pub(super) fn listed_members(&self, computer: Computer) -> BTreeSet<String> {
        let outcome = self.world.ask(computer, &["team", "members", "acme"], "").expect_success();
        items(outcome.field("members")).map(|member| string_of(&member["author"])).collect()
    }

    fn remove(&mut self, admin: Computer, person: Person) -> Outcome {
        let who = self.name_of(person);
        self.world.run(admin, &["team", "remove", "acme", &who, "--yes"])
    }

    fn replace_key(&mut self, admin: Computer, person: Person, is_removed_first: bool) {
        let desktop = person.desktop();
        self.world.stop(person.laptop());
        self.world.stop(desktop);
        if is_removed_first {
            self.remove(admin, person).expect_success();
        }
        self.world.run(desktop, &["retire", "--yes"]).expect_success();
        self.read_key(person);
        let key = self.keys[&person].clone();
        self.world.run(admin, &["team", "replace", "acme", person.name(), &key, "--yes"]).expect_success();
        eventually("the new key is a member", || {
            self.world.run(desktop, &["team"]).field("teams")[0]["standing"] == "member"
        });
        self.sync(admin, team::GENERAL);
    }

    fn read_key(&mut self, person: Person) {
        let key = self.world.run(person.desktop(), &["id"]).text("author");
        self.world.script.capture(person.name(), "author", &key);
        self.keys.insert(person, key);
    }

    /// Once somebody has had two keys, commands ask for the key.
    fn name_of(&self, person: Person) -> String {
        let has_new_key = self.model.people[&person].key_replaced_at.is_some();
        if has_new_key { self.keys[&person].clone() } else { person.name().to_owned() }
    }

    fn room_name(&self, writer: Person, room: &Room) -> String {
        match room {
            Room::Team(number) => self.room_names[number].clone(),
            Room::Between(people) => {
                let others = people.iter().filter(|person| **person != writer);
                let names: Vec<&str> = others.map(|person| person.name()).collect();
                format!("dm/{}", names.join(","))
            }
        }
    }
}

/// Returns the addressee of a direct message that was refused because they have a new key.
fn replaced_addressee(writer: Person, room: &Room, outcome: &Outcome) -> Option<Person> {
    let Room::Between(people) = room else { return None };
    let said = format!("{:?} {}", outcome.objects, outcome.stderr);
    let is_refused = said.contains("has replaced their key") && !said.contains(Word::COMMON);
    let addressee = people.iter().find(|person| **person != writer)?;
    (is_refused && people.len() == 2).then_some(*addressee)
}
