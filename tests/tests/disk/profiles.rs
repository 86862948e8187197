//! A profile belongs to one process and one user. Whatever others can do to its directory is refused or repaired, and
//! reported.

use std::{
    fs,
    io::{BufRead, BufReader, ErrorKind},
    os::unix::{
        fs::{FileTypeExt, MetadataExt, PermissionsExt, symlink},
        net::UnixStream,
    },
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use distchat_tests::{Chat, Finished, Key, Launch, Machine, PATIENCE, skip};

use crate::{
    common::texts,
    tui::{SIZE, enter, sit},
};

fn mode(path: &Path) -> u32 {
    fs::symlink_metadata(path).unwrap().mode() & 0o7777
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// Returns a profile that was used and properly closed.
fn used(machine: &Machine) -> Launch {
    let mut ann = machine.chat("ann").start();
    ann.say_and_wait("something to keep");
    ann.stop();
    ann.launch().clone()
}

/// Checks that the program ended with one line that names the place and the reason, and that it never was ready.
#[track_caller]
fn assert_refused(finished: &Finished, place: &Path, why: &str) {
    assert!(finished.code.is_some_and(|code| code != 0), "{finished:?}");
    assert_eq!(finished.stderr.len(), 1, "one line: {finished:?}");
    assert!(finished.stderr[0].contains(&place.display().to_string()), "it names {}: {finished:?}", place.display());
    assert!(finished.stderr[0].contains(why), "it says {why:?}: {finished:?}");
    assert!(!finished.stdout.iter().any(|line| line.contains("\"ready\"")), "{finished:?}");
}

fn is_in_use(launch: &Launch) {
    let mut ann = launch.clone().start();
    assert_eq!(texts(&ann.history()), ["something to keep"]);
    ann.stop();
}

#[test]
fn of_eight_processes_that_start_at_once_one_has_the_profile() {
    let machine = Machine::loopback();
    let starting: Vec<_> = (0..8)
        .map(|_| {
            let launch = machine.chat("ann").options(["daemon"]);
            thread::spawn(move || Chat::start(launch))
        })
        .collect();
    let mut all: Vec<Chat> = starting.into_iter().map(|starting| starting.join().unwrap()).collect();
    // The processes that are refused end. The one that has the profile stays.
    while all.len() > 1 {
        let Some(ended) = all.iter_mut().position(Chat::has_ended) else {
            thread::sleep(Duration::from_millis(10));
            continue;
        };
        let mut refused = all.swap_remove(ended);
        let status = refused.wait_exit(PATIENCE);
        let told = refused.stderr();
        assert_eq!(status.code(), Some(3), "{told:?}");
        assert!(told.len() == 1 && told[0].contains("profile `ann` is in use by"), "{told:?}");
    }
    all[0].ready("author");
    all[0].stop();
}

#[test]
#[ignore = "slow"]
fn readable_profile_is_closed_with_a_warning() {
    let machine = Machine::loopback();
    let launch = used(&machine);
    let directory = launch.profile_dir();
    let open = [(directory.clone(), 0o777), (directory.join("key"), 0o644), (directory.join("history.sqlite3"), 0o666)];
    for (path, mode) in &open {
        set_mode(path, *mode);
    }
    let mut ann = launch.clone().start();
    for (path, _) in &open {
        ann.wait_told(&path.display().to_string(), PATIENCE);
        assert_eq!(mode(path) & 0o077, 0, "{}", path.display());
    }
    ann.stop();
    ann.restart();
    assert!(ann.stderr().is_empty(), "it is told once: {:?}", ann.stderr());
}

#[test]
fn world_writable_directory_is_refused() {
    let machine = Machine::loopback();
    let launch = used(&machine);
    let above = machine.data_dir();
    set_mode(&above, 0o777);
    assert_refused(&launch.clone().refused(), &above, "chmod o-w");
    assert_eq!(mode(&above), 0o777, "whether it is meant to be so, its user knows");
    set_mode(&above, 0o1777);
    is_in_use(&launch);
}

#[test]
fn the_directories_may_be_links_of_the_user() {
    let machine = Machine::loopback();
    let launch = used(&machine);
    let elsewhere = machine.directory().join("elsewhere");
    fs::rename(machine.data_dir(), &elsewhere).unwrap();
    symlink(&elsewhere, machine.data_dir()).unwrap();
    is_in_use(&launch);
    let (here, moved) = (elsewhere.join("ann"), machine.directory().join("moved"));
    fs::rename(&here, &moved).unwrap();
    symlink("../moved", &here).unwrap();
    is_in_use(&launch);
    // A link that others could redirect is not the user's own.
    set_mode(&elsewhere, 0o777);
    assert_refused(&launch.clone().refused(), &elsewhere, "everybody can write");
}

#[test]
#[ignore = "slow"]
fn links_in_a_profile_are_refused_and_what_they_lead_to_is_left() {
    let machine = Machine::loopback();
    let launch = used(&machine);
    for name in ["key", "lock", "history.sqlite3", "search.sqlite3", "chat.cbor", "distchat.log"] {
        let (path, target) = (launch.profile_dir().join(name), machine.directory().join("target"));
        let kept = path.exists().then(|| fs::read(&path).unwrap());
        match &kept {
            Some(_) => fs::rename(&path, &target).unwrap(),
            None => fs::write(&target, "precious").unwrap(),
        }
        set_mode(&target, 0o644);
        let before = fs::read(&target).unwrap();
        symlink(&target, &path).unwrap();
        assert_refused(&launch.clone().refused(), &path, "symbolic link");
        assert_eq!((fs::read(&target).unwrap(), mode(&target)), (before, 0o644), "{name}");
        fs::remove_file(&path).unwrap();
        if kept.is_some() {
            fs::rename(&target, &path).unwrap();
        }
    }
    // The socket is created again at every start. If a link is in its place, the link's target stays as it is.
    let (socket, target) = (launch.profile_dir().join("socket"), machine.directory().join("target"));
    fs::write(&target, "precious").unwrap();
    symlink(&target, &socket).unwrap();
    assert_refused(&launch.clone().refused(), &socket, "symbolic link");
    fs::remove_file(&socket).unwrap();
    is_in_use(&launch);
    assert_eq!(fs::read_to_string(&target).unwrap(), "precious");
}

#[test]
#[ignore = "needs root"]
fn files_of_another_user_are_refused() {
    if !skip::root_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = used(&machine);
    let give = |path: &Path, user: u32| std::os::unix::fs::lchown(path, Some(user), None).unwrap();
    for path in [launch.profile_dir().join("key"), launch.profile_dir(), machine.data_dir()] {
        give(&path, 12_345);
        assert_refused(&launch.clone().refused(), &path, "another user");
        give(&path, 0);
    }
    is_in_use(&launch);
}

/// Anybody may connect here, as on a system that ignores the mode of a socket.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs root"]
fn the_socket_serves_no_other_user() {
    if !skip::root_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let socket = ann.launch().profile_dir().join("socket");
    set_mode(&socket, 0o666);
    for above in socket.ancestors().skip(1).filter(|above| above.starts_with(machine.directory())) {
        set_mode(above, 0o755);
    }
    let first_line_for = |user: u32| {
        let socket = socket.clone();
        let other = thread::spawn(move || {
            // This changes the user of this thread only, which ends right after.
            let user = rustix::thread::Uid::from_raw(user);
            rustix::thread::set_thread_res_uid(user, user, user).unwrap();
            let stream = UnixStream::connect(socket).unwrap();
            stream.set_read_timeout(Some(PATIENCE)).unwrap();
            let mut line = String::new();
            BufReader::new(stream).read_line(&mut line).map(|_| line)
        });
        other.join().unwrap()
    };
    assert!(first_line_for(0).unwrap().contains("\"distchat\":1"));
    match first_line_for(12_345) {
        Ok(line) => assert_eq!(line, "", "it is told something"),
        Err(error) => assert_eq!(error.kind(), ErrorKind::ConnectionReset, "it keeps the connection"),
    }
    assert!(first_line_for(0).unwrap().contains("\"distchat\":1"), "it goes on");
}

#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs Linux": the_socket_serves_no_other_user);

#[test]
#[ignore = "needs root"]
fn group_writable_parent_only_warns() {
    if !skip::root_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = used(&machine);
    let above = machine.data_dir();
    std::os::unix::fs::chown(&above, None, Some(12_345)).unwrap();
    set_mode(&above, 0o770);
    let ann = launch.clone().start();
    let told = ann.wait_told("the group 12345", PATIENCE);
    assert!(told.contains(&format!("chmod g-w {}", above.display())), "{told}");
    assert_eq!(texts(&ann.history()), ["something to keep"]);
    assert_eq!(mode(&above), 0o770, "whether it is meant to be so, its user knows");
}

#[test]
fn a_pipe_in_the_place_of_a_key_keeps_nobody_waiting() {
    let machine = Machine::loopback();
    let launch = used(&machine);
    let key = launch.profile_dir().join("key");
    fs::remove_file(&key).unwrap();
    assert!(std::process::Command::new("mkfifo").args(["-m", "400"]).arg(&key).status().unwrap().success());
    assert_refused(&launch.refused(), &key, "not a regular file");
}

#[test]
fn files_are_private_under_any_umask() {
    let machine = Machine::loopback();
    // The harness has created the usual directories, open to everybody. So the program must create these itself.
    let run = machine.directory().join("run/distchat");
    let data = machine.directory().join("private");
    let launch = |profile: &str| {
        let launch = machine.chat(profile).umask(0).data_dir(&data).options(["--log", "debug"]);
        launch.env("DISTCHAT_RUN_DIR", run.to_str().unwrap())
    };
    let mut ann = sit(launch("ann"), SIZE);
    enter(&ann, "what is written now is mine");
    ann.wait_text("│ what is written now is mine");
    enter(&ann, "/search written");
    ann.wait("an answer", |screen| screen.contains("found"));
    ann.key(Key::Escape);
    let open: Vec<PathBuf> =
        files(&data).into_iter().chain(files(&run)).filter(|path| mode(path) & 0o077 != 0).collect();
    assert!(open.is_empty(), "{open:?}");
    let names: Vec<_> = files(&data.join("ann")).iter().filter_map(|path| Some(path.file_name()?.to_owned())).collect();
    for name in ["key", "lock", "socket", "history.sqlite3", "history.sqlite3-wal", "search.sqlite3", "distchat.log"] {
        assert!(names.iter().any(|found| found == name), "{name} is among {names:?}, so that this tests something");
    }
    assert!(files(&run).iter().any(|path| path.extension().is_some_and(|extension| extension == "addr")));
    assert!(fs::symlink_metadata(data.join("ann/socket")).unwrap().file_type().is_socket());
    crate::tui::stop(&mut ann);
    assert_eq!(mode(&data.join("ann/chat.cbor")) & 0o077, 0);

    // A file that the user asks for gets the permissions that the umask allows.
    for (umask, expect) in [(0o000, 0o666), (0o027, 0o640)] {
        let file = machine.directory().join(format!("{umask:o}.bundle"));
        let output = file.to_str().unwrap();
        let written = launch("ann").umask(umask).options(["export", "lobby", "-o", output]).run(b"");
        assert_eq!(written.code, Some(0), "{written:?}");
        assert_eq!(mode(&file), expect);
    }
}

/// Returns the directory and everything in it.
fn files(directory: &Path) -> Vec<PathBuf> {
    let mut found = vec![directory.to_owned()];
    let mut at = 0;
    while let Some(path) = found.get(at).cloned() {
        if fs::symlink_metadata(&path).unwrap().is_dir() {
            found.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
        at += 1;
    }
    found
}
