//! Photos with a GPS position.

use distchat_tests::Machine;

use super::*;

/// Returns a JPEG with an orientation and a latitude, and the same without the latitude.
pub(crate) fn photo() -> [Vec<u8>; 2] {
    let orientation = b"\x01\x12\0\x03\0\0\0\x01\0\x06\0\0";
    let gps =
        b"\x88\x25\0\x04\0\0\0\x01\0\0\0\x26\0\0\0\0\0\x01\0\x02\0\x05\0\0\0\x01\0\0\0\x38\0\0\0\0\0\0\0\x30\0\0\0\x01";
    [(2, *gps), (1, gps.map(|_| 0))].map(|(tags, gps)| {
        let start = b"\xff\xd8\xff\xe1\0\x48Exif\0\0MM\0\x2a\0\0\0\x08\0";
        [&start[..], &[tags], orientation, &gps, b"\xff\xda\0\x02", &[7; 300_000], b"\xff\xd9"].concat()
    })
}

/// Fetches a file of the room `general`, and returns its content.
#[track_caller]
pub(crate) fn fetched(launch: &Launch, name: &str) -> Vec<u8> {
    let finished = getting(launch, "general", name).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    fs::read(folder(launch, "in").join(name)).unwrap()
}

#[test]
fn share_command_names_a_position_and_removes_it_on_request() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let ([with, without], path) = (photo(), folder(&ann, "out").join("photo.jpg"));
    for (name, given, options, warns, shared) in [
        ("kept", &with, &[][..], true, &with),
        ("removed", &with, &["--remove-position"], false, &without),
        ("plain", &without, &[], false, &without),
    ] {
        fs::write(&path, given).unwrap();
        let finished = command(&ann, &["share", "general", text(&path), "--as", name]).options(options).run(b"");
        assert_eq!(finished.stderr.concat().contains("GPS position"), warns, "{finished:?}");
        assert!(fetched(&ann, name) == *shared && fs::read(&path).unwrap() == *given, "{name}");
    }
    command(&ann, &["share", "general", "--as", "piped", "--remove-position"]).run(&with);
    assert!(fetched(&ann, "piped") == without);

    fs::write(&path, &with).unwrap();
    let folder = text(path.parent().unwrap());
    let warned = command(&ann, &["share", "general", folder, "--as", "kept.tar"]).run(b"");
    assert!(warned.stderr.concat().contains("GPS position"), "{warned:?}");
    command(&ann, &["share", "general", folder, "--as", "removed.tar", "--remove-position"]).run(b"");
    assert!(fetched(&ann, "removed.tar").windows(100).any(|part| part == &without[..100]));
}
