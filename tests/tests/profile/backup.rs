//! `distchat backup` and `distchat restore`.

use std::{
    fs::{self, File},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{Chat, Finished, Launch, Machine, PATIENCE, is, skip::small_disk_or_skip};
use serde_json::Value;

pub(super) fn run(launch: &Launch, command: &[&str]) -> Finished {
    launch.clone().options(command).run(b"")
}

/// Runs a command that must succeed, and returns its objects.
#[track_caller]
pub(super) fn said(launch: &Launch, command: &[&str]) -> Vec<Value> {
    let finished = run(launch, command);
    assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[track_caller]
pub(super) fn texts(launch: &Launch, room: &str) -> Vec<String> {
    let objects = said(launch, &["history", room, "-n", "1000"]);
    objects.iter().filter_map(|object| Some(object["text"].as_str()?.to_owned())).collect()
}

pub(super) fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[track_caller]
fn assert_fails(launch: &Launch, command: &[&str], code: i32, words: &str) {
    let finished = run(launch, command);
    assert!(finished.code == Some(code) && finished.stderr.concat().contains(words), "{command:?}: {finished:?}");
}

fn mode(path: impl AsRef<Path>) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

fn profile(machine: &Machine, name: &str) -> Launch {
    machine.chat(name).options(["--linger", "0"])
}

struct BackupFixture {
    /// A profile with one message.
    ann: Launch,
    /// A folder for backups, which is empty at first.
    folder: PathBuf,
    /// The path of the backup, in `folder`.
    file: String,
    /// The same profile on a new machine, where it does not exist yet.
    new: Launch,
}

impl BackupFixture {
    fn new() -> Self {
        let machine = Machine::loopback();
        let ann = profile(&machine, "ann");
        let folder = machine.directory().join("backups");
        fs::create_dir(&folder).unwrap();
        said(&ann, &["send", "lobby", "hello"]);
        let file = folder.join("ann.backup").to_str().unwrap().to_owned();
        Self { ann, folder, file, new: profile(&Machine::loopback(), "ann") }
    }

    fn saved() -> Self {
        let fixture = Self::new();
        said(&fixture.ann, &["backup", &fixture.file]);
        fixture
    }

    #[track_caller]
    fn assert_nothing_restored(&self) {
        assert_eq!(names(self.new.profile_dir().parent().unwrap()), [""; 0]);
    }
}

#[test]
fn backup_beside_a_running_node_restores_everything() {
    let BackupFixture { ann, folder, file, new } = BackupFixture::new();
    let chat = ann.clone().start();
    chat.say_and_wait("only in the log");
    said(&ann, &["private", "team"]);
    said(&ann, &["send", "p/team", "secret"]);
    let plan = folder.with_file_name("plan.txt");
    fs::write(&plan, "the plan").unwrap();
    said(&ann, &["share", "p/team", plan.to_str().unwrap()]);

    let saved = run(&ann.clone().umask(0).plain(), &["backup", &file]);
    assert!(saved.stdout[0].contains("1 shared file") && saved.stderr[0].contains("secret key"), "{saved:?}");
    assert_eq!(mode(&file), 0o600);
    assert_eq!(names(&folder), ["ann.backup"]);
    chat.say_and_wait("after the backup");

    let objects = said(&new.clone().umask(0), &["restore", &file]);
    let restored = objects.last().unwrap();
    assert!(is(restored, "restored") && restored["author"] == chat.author() && restored["files"] == 1, "{restored}");
    assert!(objects.iter().any(|object| is(object, "verified") && object["room"] == "p/team"), "{objects:?}");
    let directory = new.profile_dir();
    assert_eq!(names(directory.parent().unwrap()), ["ann"]);
    assert_eq!([mode(&directory), mode(directory.join("key")), mode(directory.join("files"))], [0o700, 0o600, 0o700]);
    assert_eq!(texts(&new, "lobby"), ["hello", "only in the log"]);
    assert_eq!(texts(&new, "p/team")[0], "secret");
    fs::remove_file(&plan).unwrap();
    said(&new, &["get", "p/team", "plan.txt", "-o", plan.to_str().unwrap()]);
    assert_eq!(fs::read_to_string(&plan).unwrap(), "the plan");

    let without = &said(&ann, &["backup", &file, "--no-files", "--force"])[0];
    assert!(is(without, "backed_up") && without["files"] == 0, "{without}");
    assert_eq!(without["bytes"], fs::metadata(&file).unwrap().len());
}

#[test]
#[ignore = "slow"]
fn backups_of_a_busy_node_are_consistent() {
    let BackupFixture { ann, file, .. } = BackupFixture::new();
    let chat = ann.clone().start();
    thread::scope(|scope| {
        scope.spawn(|| {
            for number in 0..900 {
                chat.say_and_wait(&number.to_string());
            }
        });
        for round in ["0", "300", "600"] {
            chat.wait_text(round);
            said(&ann, &["backup", &file, "--force"]);
            let new = profile(&Machine::loopback(), "ann");
            said(&new, &["restore", &file]);
            assert!(texts(&new, "lobby").iter().any(|text| text == round));
        }
    });
}

#[test]
#[ignore = "slow"]
fn backup_refuses_slips_and_overwrites_nothing() {
    let BackupFixture { ann, folder, file, new } = BackupFixture::new();
    assert_fails(&new, &["backup", &file], 8, "there is no profile `ann`");
    assert!(!new.profile_dir().exists());
    assert_fails(&ann, &["backup", &file, "--memory"], 2, "--memory");
    assert_fails(&ann, &["backup", "-"], 2, "needs a file");
    assert_fails(&ann, &["backup", folder.to_str().unwrap(), "--force"], 2, "is a folder");
    assert_fails(
        &ann,
        &["backup", ann.profile_dir().join("key").to_str().unwrap(), "--force"],
        2,
        "inside the profile",
    );
    let bob = Machine::loopback().chat("bob");
    said(&bob, &["id"]);
    assert_fails(&ann, &["backup", bob.profile_dir().join("key").to_str().unwrap(), "--force"], 2, "another profile");
    assert_fails(&ann, &["backup", &format!("{file}/typo")], 1, "was not written");
    assert_eq!(names(&folder), [""; 0]);
    fs::write(&file, "precious").unwrap();
    assert_fails(&ann, &["backup", &file], 2, "--force");
    fs::write(ann.profile_dir().join("history.sqlite3"), [0x5a; 20_000]).unwrap();
    assert_fails(&ann, &["backup", &file, "--force"], 9, "distchat verify");
    assert_eq!(fs::read_to_string(&file).unwrap(), "precious");
    assert_eq!(names(&folder).len(), 1);
}

#[test]
fn backup_is_replaced_neither_by_another_identity_nor_by_an_export() {
    let BackupFixture { ann, folder, file, new } = BackupFixture::saved();
    let saved = fs::read(&file).unwrap();
    said(&new, &["send", "lobby", "who am I?"]);
    assert_fails(&new, &["backup", &file, "--force"], 2, "another identity");
    let link = folder.join("link");
    std::os::unix::fs::symlink(&file, &link).unwrap();
    for path in [&file, link.to_str().unwrap()] {
        assert_fails(&ann, &["export", "lobby", "-o", path], 2, "is a backup");
    }
    let key = ann.profile_dir().join("key");
    assert_fails(&ann, &["export", "lobby", "-o", key.to_str().unwrap()], 2, "a file of a profile");
    assert!(fs::read(&file).unwrap() == saved);
}

#[test]
fn backup_of_a_retired_key_is_replaced_once_retire_is_finished() {
    let BackupFixture { ann, file, new, .. } = BackupFixture::saved();
    said(&ann, &["retire", "--yes"]);
    let unfinished = ann.profile_dir().join("retiring.json");
    fs::write(&unfinished, "").unwrap();
    assert_fails(&ann, &["backup", &file, "--force"], 2, "until `retire` is finished");
    fs::remove_file(unfinished).unwrap();

    said(&ann, &["backup", &file, "--force"]);
    said(&new, &["restore", &file]);
    assert_eq!(said(&new, &["id"])[0]["author"], said(&ann, &["id"])[0]["author"]);
}

#[test]
fn restore_never_overwrites_a_profile() {
    let BackupFixture { ann, file, new, .. } = BackupFixture::saved();
    said(&ann, &["send", "lobby", "newer"]);
    assert_fails(&ann, &["restore", &file], 2, "--name");
    assert_eq!(texts(&ann, "lobby"), ["hello", "newer"]);
    // An empty folder is no profile.
    fs::create_dir_all(new.profile_dir()).unwrap();
    let restored = run(&new.clone().plain(), &["restore", &file]);
    assert!(restored.code == Some(0) && restored.stderr.concat().contains("you write from two places"), "{restored:?}");
    assert_eq!(texts(&new, "lobby"), ["hello"]);
}

#[test]
#[ignore = "slow"]
fn restore_refuses_a_file_that_is_cut_off_or_altered() {
    let fixture = BackupFixture::saved();
    let whole = fs::read(&fixture.file).unwrap();
    let end = whole.len();
    let cut = [100, 1024, end / 2, end - 2048, end - 512, end - 1].map(|length| whole[..length].to_vec());
    let altered = [120, 512, 1000, 1030, end / 2, end - 2049, end - 1536, end - 1].map(|at| {
        let mut bytes = whole.clone();
        bytes[at] ^= 1;
        bytes
    });
    let extended = [&whole[..], &[0; 512]].concat();
    for bytes in cut.into_iter().chain(altered).chain([extended]) {
        fs::write(&fixture.file, bytes).unwrap();
        assert_fails(&fixture.new, &["restore", &fixture.file], 9, "cut off or altered");
        fixture.assert_nothing_restored();
    }
}

#[test]
fn restore_names_other_kinds_of_file() {
    let fixture = BackupFixture::saved();
    let BackupFixture { ann, folder, file, new } = &fixture;
    let mut later = fs::read(file).unwrap();
    assert!(later[512..].starts_with(br#"{"format":1"#));
    later[522] = b'2';
    fs::write(file, later).unwrap();
    assert_fails(new, &["restore", file], 2, "newer version");
    assert_fails(ann, &["backup", file, "--force"], 2, "whose identity cannot be read");
    fs::remove_file(file).unwrap();
    said(ann, &["export", "lobby", "-o", file]);
    assert_fails(new, &["restore", file], 2, "distchat import");
    fs::write(file, "").unwrap();
    for other in [Path::new(file), folder, &ann.profile_dir().join("history.sqlite3")] {
        assert_fails(new, &["restore", other.to_str().unwrap()], 2, "is not a file that");
    }
    assert_fails(new, &["restore", &format!("{file}.typo")], 2, "cannot be read");
    fixture.assert_nothing_restored();
}

#[test]
fn restore_unpacks_nowhere_else() {
    let fixture = BackupFixture::saved();
    let tar = |script: &str| {
        assert!(Command::new("sh").args(["-ec", script]).current_dir(&fixture.folder).status().unwrap().success());
    };
    tar("tar -xf ann.backup; ln -s .. profile/link");
    for entries in ["profile/../profile/key", "profile/link", "sha256"] {
        tar(&format!("tar -cPf ann.backup distchat-backup.json {entries} profile/history.sqlite3"));
        assert_fails(&fixture.new, &["restore", &fixture.file], 9, "cut off or altered");
        fixture.assert_nothing_restored();
    }
}

#[test]
fn restore_verifies_the_history() {
    let fixture = BackupFixture::new();
    let change = |script| {
        let conn = rusqlite::Connection::open(fixture.ann.profile_dir().join("history.sqlite3")).unwrap();
        conn.execute_batch(script).unwrap();
        said(&fixture.ann, &["backup", &fixture.file, "--force"]);
    };
    change("PRAGMA user_version = 1000");
    assert_fails(&fixture.new, &["restore", &fixture.file], 5, "newer version");
    fixture.assert_nothing_restored();
    change("PRAGMA user_version = 9; UPDATE message SET bytes = CAST(replace(bytes, 'hello', 'jello') AS BLOB)");
    // The key is worth having all the same.
    assert_fails(&fixture.new, &["restore", &fixture.file], 9, "was damaged when the backup was made");
    assert!(fixture.new.profile_dir().join("key").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "skipped: needs Linux")]
fn full_disk_leaves_nothing_behind() {
    let Some(disk) = small_disk_or_skip(1 << 20) else { return };
    let BackupFixture { ann, file, new, .. } = BackupFixture::new();
    fs::write(ann.profile_dir().join("large"), vec![1; 2 << 20]).unwrap();
    let on_disk = disk.path().join("ann.backup");
    assert_fails(&ann, &["backup", on_disk.to_str().unwrap()], 1, "space");
    said(&ann, &["backup", &file]);
    assert_fails(&new.data_dir(disk.path()), &["restore", &file], 1, "space");
    assert_eq!(names(disk.path()), [""; 0]);
}

/// Starts a command, and waits until it has created this file.
fn start_until_created(launch: &Launch, command: &[&str], file: &Path) -> Chat {
    let chat = Chat::start(launch.clone().options(command));
    let deadline = Instant::now() + PATIENCE;
    while !file.exists() {
        assert!(Instant::now() < deadline, "{}", chat.report());
        thread::sleep(Duration::from_millis(1));
    }
    chat
}

#[test]
#[ignore = "slow"]
fn interrupted_commands_leave_nothing_behind() {
    let fixture = BackupFixture::saved();
    let BackupFixture { ann, folder, file, new } = &fixture;
    // A sparse file takes long to back up, but needs no space on the disk.
    let huge = ann.profile_dir().join("huge");
    File::create(&huge).unwrap().set_len(1 << 36).unwrap();
    let before = fs::read(file).unwrap();
    let part = folder.join(".ann.backup.distchat-part/backup");
    let mut backup = start_until_created(ann, &["backup", file, "--force"], &part);
    assert_fails(ann, &["backup", file, "--force"], 1, "another command");
    backup.sigterm();
    assert_eq!(backup.wait_exit(PATIENCE).code(), Some(1));
    assert!(fs::read(file).unwrap() == before && names(folder) == ["ann.backup"]);

    start_until_created(ann, &["backup", file, "--force"], &part).kill9();
    File::create(&huge).unwrap().set_len(100 << 20).unwrap();
    said(ann, &["backup", file, "--force"]);
    assert_eq!(names(folder), ["ann.backup"]);

    let part = new.profile_dir().with_file_name(".ann.distchat-part/profile");
    let mut restore = start_until_created(new, &["restore", file], &part);
    restore.sigterm();
    assert_eq!(restore.wait_exit(PATIENCE).code(), Some(1));
    fixture.assert_nothing_restored();
}

#[test]
#[ignore = "slow"]
fn restored_profile_that_catches_up_continues_its_chain() {
    let machine = Machine::loopback();
    let ann = profile(&machine, "ann");
    let file = machine.directory().join("ann.backup");
    let bob = machine.chat("bob").start();
    let mut chat = ann.clone().start();
    chat.say_and_wait("before");
    said(&ann, &["backup", file.to_str().unwrap()]);
    chat.say_and_wait("after");
    let last = bob.wait_text("after");
    chat.stop();

    let again = machine.chat("again");
    said(&again, &["restore", file.to_str().unwrap()]);
    said(&again, &["tail", "lobby", "--sync"]);
    said(&again, &["send", "lobby", "restored", "--wait", "1"]);
    let next = bob.wait_text("restored");
    assert!(next.author == last.author && next.seq > last.seq, "{last:?} {next:?}");
    assert!(!bob.events().iter().any(|event| is(event, "forked")));
}
