//! Photos and videos with a GPS position.

use std::fs;

use distchat_tests::{
    Machine, Terminal,
    helpers::{
        command::{command, run},
        files::{AVI, fetched, folder, path_text, photo},
        screen::enter,
    },
};

use super::{assert_exit, states};

#[test]
fn share_command_removes_a_position_unless_it_is_asked_for() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let [with, without] = photo();
    let path = folder(&ann, "out").join("photo.jpg");
    for (name, given, options, tells, shared) in [
        ("removed", &with, &[][..], true, &without),
        ("kept", &with, &["--keep-position"], false, &with),
        ("explicit", &with, &["--remove-position"], true, &without),
        ("plain", &without, &[], false, &without),
    ] {
        fs::write(&path, given).unwrap();
        let finished = command(&ann, &["share", "general", path_text(&path), "--as", name]).options(options).run(b"");
        assert_eq!(finished.stderr.concat().contains("GPS position"), tells, "{finished:?}");
        assert!(fetched(&ann, name) == *shared, "{name}");
        assert!(fs::read(&path).unwrap() == *given, "{name}");
    }
    assert_exit(&command(&ann, &["share", "general", "--as", "piped"]).run(&with), 0, "--keep-position");
    assert!(fetched(&ann, "piped") == without);

    fs::write(&path, &with).unwrap();
    let folder = path_text(path.parent().unwrap());
    run(&ann, &["share", "general", folder, "--as", "kept.tar", "--keep-position"]);
    assert!(fetched(&ann, "kept.tar").windows(100).any(|part| part == &with[..100]));
    let removing = command(&ann, &["share", "general", folder, "--as", "removed.tar"]).run(b"");
    assert_exit(&removing, 0, "without the GPS position: removed/photo.jpg");
    assert!(fetched(&ann, "removed.tar").windows(100).any(|part| part == &without[..100]));
}

#[test]
fn other_images_and_videos_lose_their_position() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let exif_after = |start: &[u8]| photo().map(|jpeg| [start, &jpeg[12..76]].concat());
    let places = [b"\xa9xyz\0\x05\0\0+4+1/", b"free\0\0\0\0\0\0\0\0\0"];
    for (name, [with, without]) in [
        ("a.webp", exif_after(b"RIFF\x4c\0\0\0WEBPEXIF\x40\0\0\0")),
        ("a.heic", exif_after(b"\0\0\0\x0cftypheic\0\0\0\x4cmdat\0\0\0\0")),
        ("a.mp4", places.map(|place| [&b"\0\0\0\x0cftypisom\0\0\0\x19moov\0\0\0\x11"[..], place].concat())),
    ] {
        let path = folder(&ann, "out").join(name);
        fs::write(&path, with).unwrap();
        assert_exit(&command(&ann, &["share", "general", path_text(&path)]).run(b""), 0, "without the GPS position");
        assert_eq!(fetched(&ann, name), without, "{name}");
    }
}

#[test]
fn position_that_may_stay_takes_a_yes() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["send", "general", "hello"]);
    let trip = folder(&ann, "trip");
    let warning = "a.avi may have a GPS position that cannot be removed";
    fs::write(trip.join("a.avi"), AVI).unwrap();
    let sharing = command(&ann, &["share", "general"]);
    for (answer, code, shared) in [("n", 2, 0), ("y", 0, 1)] {
        let mut person = Terminal::start_typed(sharing.clone().options([&trip]), (200, 20));
        assert!(person.wait_text("share anyway?").contains(warning));
        enter(&person, answer);
        assert_eq!(person.wait_exit(), Some(code));
        assert_eq!(states(&ann, "general").len(), shared);
    }
    let of_folder = sharing.clone().options([&trip]);
    let of_stdin = sharing.options(["--as", "a.avi"]);
    let in_lines =
        |option: &str| ann.clone().room("general").run(format!("/share {} {option}\n", trip.display()).as_bytes());
    assert_exit(&of_folder.clone().run(b""), 2, warning);
    assert_exit(&of_stdin.clone().run(AVI), 2, warning);
    assert_eq!(in_lines("").code, Some(2));
    assert_eq!(states(&ann, "general").len(), 1);

    assert_exit(&of_folder.options(["--yes"]).run(b""), 0, "");
    assert_exit(&of_stdin.options(["--yes"]).run(AVI), 0, "");
    assert_exit(&in_lines("--yes"), 0, "");
    assert_eq!(states(&ann, "general").len(), 4);
}
