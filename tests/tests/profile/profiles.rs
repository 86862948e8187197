//! A profile belongs to one process and one user. Whatever others can do to its directory is refused or repaired, and
//! reported.

use std::{
    collections::BTreeMap,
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

use distchat_tests::{
    Chat, Finished, Key, Launch, Machine, PATIENCE,
    helpers::{
        chats::texts,
        screen::{SIZE, enter, sit, stop},
    },
    skip,
};

fn mode(path: &Path) -> u32 {
    fs::symlink_metadata(path).unwrap().mode() & 0o7777
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

/// Returns a profile that was used and properly closed.
fn used_profile(machine: &Machine) -> Launch {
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

fn assert_usable(launch: &Launch) {
    let mut ann = launch.clone().start();
    assert_eq!(texts(&ann.history()), ["something to keep"]);
    ann.stop();
}

#[test]
fn of_eight_processes_that_start_at_once_one_has_the_profile() {
    let machine = Machine::loopback();
    let mut starting = Vec::new();
    for _ in 0..8 {
        let launch = machine.chat("ann").options(["daemon"]);
        starting.push(thread::spawn(move || Chat::start(launch)));
    }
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
    let launch = used_profile(&machine);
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
    let launch = used_profile(&machine);
    let above = machine.data_dir();
    set_mode(&above, 0o777);
    assert_refused(&launch.clone().refused(), &above, "chmod o-w");
    assert_eq!(mode(&above), 0o777, "whether it is meant to be so, its user knows");
    set_mode(&above, 0o1777);
    assert_usable(&launch);
}

#[test]
fn the_directories_may_be_links_of_the_user() {
    let machine = Machine::loopback();
    let launch = used_profile(&machine);
    let elsewhere = machine.directory().join("elsewhere");
    fs::rename(machine.data_dir(), &elsewhere).unwrap();
    symlink(&elsewhere, machine.data_dir()).unwrap();
    assert_usable(&launch);
    let here = elsewhere.join("ann");
    let moved = machine.directory().join("moved");
    fs::rename(&here, &moved).unwrap();
    symlink("../moved", &here).unwrap();
    assert_usable(&launch);
    // A link that others could redirect is not the user's own.
    set_mode(&elsewhere, 0o777);
    assert_refused(&launch.clone().refused(), &elsewhere, "everybody can write");
}

#[test]
#[ignore = "slow"]
fn links_in_a_profile_are_refused_and_what_they_lead_to_is_left() {
    let machine = Machine::loopback();
    let launch = used_profile(&machine);
    for name in ["key", "lock", "history.sqlite3", "search.sqlite3", "chat.cbor", "distchat.log"] {
        let path = launch.profile_dir().join(name);
        let target = machine.directory().join("target");
        let existed = path.exists();
        if existed {
            fs::rename(&path, &target).unwrap();
        } else {
            fs::write(&target, "precious").unwrap();
        }
        set_mode(&target, 0o644);
        let before = fs::read(&target).unwrap();
        symlink(&target, &path).unwrap();
        assert_refused(&launch.clone().refused(), &path, "symbolic link");
        assert_eq!((fs::read(&target).unwrap(), mode(&target)), (before, 0o644), "{name}");
        fs::remove_file(&path).unwrap();
        if existed {
            fs::rename(&target, &path).unwrap();
        }
    }
    // The socket is created again at every start. If a link is in its place, the link's target stays as it is.
    let socket = launch.profile_dir().join("socket");
    let target = machine.directory().join("target");
    fs::write(&target, "precious").unwrap();
    symlink(&target, &socket).unwrap();
    assert_refused(&launch.clone().refused(), &socket, "symbolic link");
    fs::remove_file(&socket).unwrap();
    assert_usable(&launch);
    assert_eq!(fs::read_to_string(&target).unwrap(), "precious");
}

#[test]
#[ignore = "needs root"]
fn files_of_another_user_are_refused() {
    if !skip::root_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = used_profile(&machine);
    let give = |path: &Path, user: u32| std::os::unix::fs::lchown(path, Some(user), None).unwrap();
    for path in [launch.profile_dir().join("key"), launch.profile_dir(), machine.data_dir()] {
        give(&path, 12_345);
        assert_refused(&launch.clone().refused(), &path, "another user");
        give(&path, 0);
    }
    assert_usable(&launch);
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
    let launch = used_profile(&machine);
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
    let launch = used_profile(&machine);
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

    let data_files = modes_below(&data);
    let run_files = modes_below(&run);
    for (path, mode) in data_files.iter().chain(&run_files) {
        assert_eq!(mode & 0o077, 0, "{path:?} is open to others");
    }
    for name in ["key", "lock", "socket", "history.sqlite3", "history.sqlite3-wal", "search.sqlite3", "distchat.log"] {
        let path = data.join("ann").join(name);
        assert!(data_files.contains_key(&path), "{name} is among {data_files:?}, so that this tests something");
    }
    assert!(run_files.keys().any(|path| path.extension().is_some_and(|extension| extension == "addr")));
    assert!(fs::symlink_metadata(data.join("ann/socket")).unwrap().file_type().is_socket());
    stop(&mut ann);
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

/// Returns the modes of the directory and of everything in it.
fn modes_below(directory: &Path) -> BTreeMap<PathBuf, u32> {
    let mut modes = BTreeMap::new();
    let mut unvisited = vec![directory.to_owned()];
    while let Some(path) = unvisited.pop() {
        let metadata = match fs::symlink_metadata(&path) {
            Ok(metadata) => metadata,
            // The running program has renamed or deleted a temporary file since its folder was listed.
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            Err(error) => panic!("{path:?}: {error}"),
        };
        if metadata.is_dir() {
            unvisited.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        }
        modes.insert(path, metadata.mode());
    }
    modes
}
