//! Archives that the tar library alone would misread, or read into memory.

use std::{fs, os::unix::fs::FileExt, path::Path, process::Command};

use distchat_tests::{
    Finished, Launch, Machine,
    helpers::{
        command::{command, run},
        files::{folder, path_text},
    },
    skip,
};
use tar::{Builder, EntryType, Header};

use super::{assert_exit, names, tree};

fn extract(ann: &Launch, archive: &Path) -> Finished {
    let shared = run(ann, &["share", "general", path_text(archive)]);
    // With an id, `get` does not warn that it could not catch up.
    let id = shared[0]["id"].as_str().unwrap();
    command(ann, &["get", "general", id, "--extract", "-o", path_text(&folder(ann, "in"))]).run(b"")
}

fn assert_sparse_file_is_named(program: &str, options: &[&str]) {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    let from = tree(&ann, "from", &["vm/notes", "vm/disk.img"]);
    fs::File::create(from.join("vm/disk.img")).unwrap().write_all_at(b"end", 1 << 20).unwrap();
    let mut tar = Command::new(program);
    tar.args(options).args(["-cf", "vm.tar", "vm/disk.img", "vm/notes"]).current_dir(&from);
    assert!(tar.status().unwrap().success());
    assert_exit(&extract(&ann, &from.join("vm.tar")), 0, "left out of vm.tar: vm/disk.img (");
    assert_eq!(names(&folder(&ann, "in").join("vm")), ["notes"], "{options:?}");
}

#[test]
fn sparse_file_of_gnu_tar_is_left_out_and_named() {
    assert_sparse_file_is_named("tar", &["--format=gnu", "--sparse"]);
    for version in ["0.0", "0.1", "1.0"] {
        assert_sparse_file_is_named("tar", &["--format=pax", "--sparse-version", version]);
    }
}

#[test]
#[ignore = "needs bsdtar"]
fn sparse_file_of_bsdtar_is_left_out_and_named() {
    if skip::program_or_skip("bsdtar", "libarchive-tools") {
        assert_sparse_file_is_named("bsdtar", &[]);
    }
}

/// Returns an archive of an empty file, with an extension header of this kind and length.
fn with_header(kind: EntryType, length: usize) -> Vec<u8> {
    let mut archive = Builder::new(Vec::new());
    let long_name = [&b"profile/"[..], &b"n/".repeat(length / 2)].concat();
    for (kind, content) in [(kind, long_name), (EntryType::Regular, Vec::new())] {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_size(content.len() as u64);
        archive.append_data(&mut header, "profile/a", &content[..]).unwrap();
    }
    archive.into_inner().unwrap()
}

#[test]
#[ignore = "slow"]
fn endless_name_is_refused_in_one_line() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    let path = folder(&ann, "out").join("long.tar");
    let new = machine.chat("new");
    run(&ann, &["send", "general", "hello"]);
    run(&ann, &["backup", path_text(&path)]);
    let label = fs::read(&path).unwrap()[..1024].to_vec();
    for (kind, length, why) in [
        (EntryType::GNULongName, 40_000_000, "more than 8 MiB"),
        (EntryType::XHeader, 9_000_000, "more than 8 MiB"),
        (EntryType::GNULongName, 100_000, "more than 4096 bytes"),
        (EntryType::GNULongLink, 100_000, "more than 4096 bytes"),
    ] {
        let archive = with_header(kind, length);
        fs::write(&path, &archive).unwrap();
        let extracted = extract(&ann, &path);
        assert_exit(&extracted, 2, why);
        fs::write(&path, [&label[..], &archive, &[0; 1024]].concat()).unwrap();
        let restored = command(&new, &["restore", path_text(&path)]).run(b"");
        assert_exit(&restored, 9, "nothing was restored");
        for finished in [extracted, restored] {
            assert_eq!(finished.stderr.len(), 1);
            assert!(finished.stderr[0].len() < 300);
        }
        assert!(names(&folder(&ann, "in")).is_empty());
        assert!(!new.profile_dir().exists());
    }
}
