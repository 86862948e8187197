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
fn share_command_names_a_position_and_removes_it_on_request() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let [with, without] = photo();
    let path = folder(&ann, "out").join("photo.jpg");
    for (name, given, options, warns, shared) in [
        ("kept", &with, &[][..], true, &with),
        ("removed", &with, &["--remove-position"], false, &without),
        ("plain", &without, &[], false, &without),
    ] {
        fs::write(&path, given).unwrap();
        let finished = command(&ann, &["share", "general", path_text(&path), "--as", name]).options(options).run(b"");
        assert_eq!(finished.stderr.concat().contains("GPS position"), warns, "{finished:?}");
        assert!(fetched(&ann, name) == *shared, "{name}");
        assert!(fs::read(&path).unwrap() == *given, "{name}");
    }
    command(&ann, &["share", "general", "--as", "piped", "--remove-position"]).run(&with);
    assert!(fetched(&ann, "piped") == without);

    fs::write(&path, &with).unwrap();
    let folder = path_text(path.parent().unwrap());
    let warned = command(&ann, &["share", "general", folder, "--as", "kept.tar"]).run(b"");
    assert!(warned.stderr.concat().contains("GPS position"), "{warned:?}");
    command(&ann, &["share", "general", folder, "--as", "removed.tar", "--remove-position"]).run(b"");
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
        assert_exit(&command(&ann, &["share", "other", path_text(&path)]).run(b""), 0, "has a GPS position");
        run(&ann, &["share", "general", path_text(&path), "--remove-position"]);
        assert_eq!(fetched(&ann, name), without, "{name}");
    }
}

#[test]
fn position_that_may_stay_is_named_and_a_person_is_asked() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let trip = folder(&ann, "trip");
    let warning = "a.avi may have a GPS position that cannot be removed";
    fs::write(trip.join("a.avi"), AVI).unwrap();
    let sharing = command(&ann, &["share", "general", "--remove-position"]);
    for (answer, code, shared) in [("n", 2, 0), ("y", 0, 1)] {
        let mut person = Terminal::start_typed(sharing.clone().options([&trip]), (200, 20));
        assert!(person.wait_text("share anyway?").contains(warning));
        enter(&person, answer);
        assert_eq!(person.wait_exit(), Some(code));
        assert_eq!(states(&ann, "general").len(), shared);
    }
    assert_exit(&command(&ann, &["share", "general", path_text(&trip)]).run(b""), 0, warning);
    assert_exit(&sharing.clone().options([&trip]).run(b""), 0, warning);
    assert_exit(&sharing.options(["--as", "a.avi"]).run(AVI), 0, warning);
}
