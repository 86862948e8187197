//! `team export`.

use std::{
    fs,
    path::{Path, PathBuf},
};

use distchat_tests::{
    Browser, Launch, Machine, Terminal,
    helpers::{
        command::{assert_has, attempt, find_line, first_of_kind, latest_own_id, run, run_plain, texts},
        disk::files_below,
        files::{get, share},
        page::Server,
        team::{GENERAL, create_team},
        wait::{eventually, wait_event},
    },
    skip,
};
use serde_json::{Value, json};

const MARKUP: &str = "<script>alert(\"x\")</script> & `<i>`";

#[track_caller]
fn export(launch: &Launch, folder: &Path) -> Value {
    first_of_kind(&run(launch, &["team", "export", "acme", folder.to_str().unwrap()]), "team_exported")
}

#[track_caller]
fn read(path: PathBuf) -> String {
    fs::read_to_string(path).unwrap()
}

fn messages(folder: &Path) -> Vec<Value> {
    let lines = read(folder.join("rooms/general/messages.jsonl"));
    lines.lines().map(|object| serde_json::from_str(object).unwrap()).collect()
}

/// Waits for a line, and returns its id.
#[track_caller]
fn wait_id(launch: &Launch, text: &str) -> String {
    eventually(text, || find_line(launch, GENERAL, text).is_some());
    find_line(launch, GENERAL, text).unwrap()["id"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "slow"]
fn export_has_what_members_see_and_names_the_rest() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    let mut bob = machine.chat("bob").nick("<b>Bob").start();
    create_team(&[&ann, &bob], "");
    run(ann.launch(), &["team", "rename", GENERAL, "<u>Lobby"]);
    run(ann.launch(), &["private", "alerts"]);
    run(ann.launch(), &["send", "p/alerts", "here to stay"]);
    run(ann.launch(), &["team", "room", "acme/alerts", "--from", "p/alerts", "--keep", "1h", "--yes"]);
    assert_has(&run_plain(ann.launch(), &["--room", "acme/alerts"], "/topic zqtopic\n/topic\n", 0), "zqtopic");
    run(ann.launch(), &["send", "acme/alerts", "zqfleeting"]);

    // Each line gets a reply, which quotes it.
    let [first, deleted, hidden] =
        [(MARKUP, "one"), ("zqdeleted", "two"), ("zqhidden", "three")].map(|(text, reply)| {
            bob.say(text);
            let id = wait_id(ann.launch(), text);
            ann.send("/react 👍");
            ann.send(&format!("/reply {reply}"));
            wait_id(ann.launch(), reply);
            id
        });
    run(bob.launch(), &["delete", GENERAL, "--id", &deleted]);
    run(ann.launch(), &["team", "hide", GENERAL, "--id", &hidden]);
    share(ann.launch(), GENERAL, "../../../../a #1.txt", b"small");
    share(ann.launch(), GENERAL, "zqname.txt", b"zqcontent");
    run(ann.launch(), &["delete", GENERAL, "--id", &latest_own_id(ann.launch(), GENERAL)]);
    // Ann does not fetch a large file unasked.
    let share_large = |name: &str, content: &[u8]| {
        share(bob.launch(), GENERAL, name, content);
        eventually(name, || texts(ann.launch(), GENERAL).concat().contains(name));
    };
    let large = vec![1; 6 << 20];
    share_large("large.bin", &large);
    eventually("the deletion has arrived", || find_line(ann.launch(), GENERAL, "zqdeleted").is_none());

    let parent = machine.directory().join("exports");
    let folder = parent.join("first");
    let summary = export(ann.launch(), &folder);
    assert_eq!(summary["messages"], 9, "{summary}");
    assert_eq!(summary["files"], 2, "{summary}");
    assert_eq!(summary["left_out"]["deleted"], 2);
    assert_eq!(summary["left_out"]["hidden"], 1);
    assert_eq!(summary["left_out"]["disappearing_rooms"], json!(["acme/alerts"]));
    assert_has(&read(folder.join("rooms/alerts/pages/1.html")), "here to stay");
    for path in files_below(&parent) {
        let relative = path.strip_prefix(&folder).unwrap().to_str().unwrap();
        let content = read(path.clone());
        assert!(!relative.contains("zq") && !content.contains("zq"), "{relative}");
        if relative.ends_with(".html") {
            assert_eq!(["<script", "<b>", "<i>", "<u>"].into_iter().find(|tag| content.contains(*tag)), None);
        }
    }

    let room = folder.join("rooms/general");
    // The first two messages are greetings.
    let exported = messages(&folder).split_off(2);
    assert_eq!(exported[0]["text"], MARKUP);
    assert_eq!(exported[0]["reactions"][0]["authors"], json!([ann.author()]));
    assert_eq!(exported[1]["thread"], first);
    let content_of = |name: &str| {
        let message = exported.iter().find(|message| message["file"]["name"] == name).unwrap();
        fs::read(room.join(message["file"]["path"].as_str().unwrap())).unwrap()
    };
    assert_eq!(content_of("a #1.txt"), b"small");
    assert!(content_of("large.bin") == large);
    let thread = read(room.join(format!("threads/{first}.html")));
    for part in ["&lt;script&gt;", "&lt;b&gt;Bob", "&lt;u&gt;Lobby", "👍", ">one<"] {
        assert_has(&thread, part);
    }
    assert!(!thread.contains(">two<"));
    assert_has(&read(room.join("pages/1.html")), "-a%20%231.txt\"");
    assert_has(&read(folder.join("index.html")), "1 hidden message");

    // A file without a holder is named, and not waited for. The chat takes a path with a space.
    share_large("lost.bin", &vec![2; large.len()]);
    bob.stop();
    let second = parent.join("the second");
    let summary = ann.ask(&format!("/team export acme {}", second.display()), "team_exported");
    assert_eq!(summary["left_out"]["files"], 1);
    assert_has(&read(second.join("missing-files.txt")), "lost.bin");
    assert_eq!(wait_event(&ann, "error")["code"], "unconfirmed");
}

#[test]
#[ignore = "slow"]
fn export_evicts_no_download_and_skips_files_that_the_volume_refuses() {
    let machine = Machine::loopback();
    // The quota has space for one of the files.
    let ann = machine.chat("ann").options(["--file-quota", "10M"]).start();
    let mut bob = machine.chat("bob").start();
    create_team(&[&ann, &bob], "");
    for (name, byte) in [("first.bin", 1), ("second.bin", 2), ("kept.bin", 3)] {
        share(bob.launch(), GENERAL, name, &vec![byte; 6 << 20]);
        eventually(name, || texts(ann.launch(), GENERAL).concat().contains(name));
    }
    get(ann.launch(), GENERAL, "kept.bin");
    share(bob.launch(), GENERAL, "last.bin", &vec![4; 6 << 20]);
    eventually("last.bin", || texts(ann.launch(), GENERAL).concat().contains("last.bin"));
    assert_eq!(export(ann.launch(), &machine.directory().join("whole"))["files"], 4);

    // Ann still has her download, and of the export's copies only the last.
    bob.stop();
    let alone = machine.directory().join("alone");
    assert_has(&run_plain(ann.launch(), &["team", "export", "acme", alone.to_str().unwrap()], "", 7), "and 2 files");
    for name in ["first.bin", "second.bin"] {
        assert_has(&read(alone.join("missing-files.txt")), name);
    }

    // A write beyond this limit fails, as it does beyond 4 GB on FAT.
    let script = r#"trap '' XFSZ; ulimit -f 2048; exec distchat team export acme "$0""#;
    let stick = machine.directory().join("stick");
    let output = ann.launch().shell("sh").args(["-c", script]).arg(&stick).output().unwrap();
    assert_eq!(output.status.code(), Some(7), "{output:?}");
    assert_has(&read(stick.join("missing-files.txt")), "kept.bin");
    assert_eq!(messages(&stick).len(), messages(&alone).len());

    // With Bob out of the team, his missing files can never come, so they are no failure.
    attempt(ann.launch(), &["team", "remove", "acme", "bob", "--yes"]);
    // Without a folder for downloads, the export goes to the home folder, and not to the current one.
    let script = "unset DISTCHAT_DOWNLOAD_DIR XDG_DOWNLOAD_DIR; distchat team export acme && ls ~/acme-*/index.html";
    let output = ann.launch().shell("sh").args(["-c", script]).current_dir(&stick).output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
#[ignore = "slow"]
fn long_room_is_paged_and_nothing_is_replaced() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    run(&ann, &["team", "create", "acme"]);
    run(&ann, &["team", "room", "acme/empty"]);
    let numbers: Vec<String> = (0..1024).map(|number| number.to_string()).collect();
    run_plain(&ann, &["send", GENERAL, "--lines"], &(numbers.join("\n") + "\n"), 0);

    let folder = machine.directory().join("export");
    let path = folder.to_str().unwrap();
    run_plain(&ann, &["team", "export", "acne", path], "", 8);
    assert!(!folder.exists());
    assert_has(&run_plain(&ann, &["team", "export", "acme", path], "", 0), "2 rooms, 1024 messages");
    let exported: Vec<Value> = messages(&folder).iter().map(|message| message["text"].clone()).collect();
    assert_eq!(exported, numbers);
    let [first, last] = [1, 2].map(|number| read(folder.join(format!("rooms/general/pages/{number}.html"))));
    assert_eq!(first.matches("<article").count(), 1000);
    assert_eq!(last.matches("<article").count(), 24);
    assert_has(&first, r#"rel="next" href="2.html""#);
    assert!(!last.contains(r#"rel="next""#));
    assert_has(&read(folder.join("rooms/empty/pages/1.html")), "No messages");

    let index = folder.join("index.html");
    fs::write(&index, "mine").unwrap();
    assert_has(&run_plain(&ann, &["team", "export", "acme", index.to_str().unwrap()], "", 2), "no folder");
    let summary = export(&ann, &folder);
    let again = Path::new(summary["directory"].as_str().unwrap());
    assert_eq!(again.parent(), Some(folder.as_path()));
    assert_eq!(messages(again), messages(&folder));
    assert_eq!(read(index), "mine");

    // A terminal shows a bar. It is erased at the end, so the screen no longer has it.
    let downloads = machine.directory().join("downloads");
    let command = ["--download-dir", downloads.to_str().unwrap(), "team", "export", "acme"];
    let mut terminal = Terminal::start(ann.options(command), (120, 24));
    assert_eq!(terminal.wait_exit(), Some(0));
    for part in ["exporting", " of 1,024"] {
        assert_has(&String::from_utf8_lossy(&terminal.raw()), part);
    }
    assert!(files_below(&downloads).iter().any(|path| path.ends_with("index.html")));
}

#[test]
#[ignore = "slow"]
fn page_exports_by_mouse_and_a_browser_reads_the_result() {
    let Some(lan) = skip::lan_or_skip(1) else { return };
    if !skip::browser_or_skip() {
        return;
    }
    let host = lan.host(0);
    let downloads = host.directory().join("exports");
    let ann = host.chat("me").nick("Ann").env("DISTCHAT_DOWNLOAD_DIR", downloads.to_str().unwrap());
    let server = Server::start(ann.clone(), &[]);
    run(&ann, &["team", "create", "acme"]);
    run(&ann, &["send", GENERAL, MARKUP]);
    run(&ann, &["team", "room", "acme/deal", "--private"]);

    let mut browser = Browser::open(host, &server.url, (1280, 800));
    browser.click_on(".team-name button");
    browser.click_text_in(".tabs", "Rooms");
    browser.click("Export all rooms");
    browser.wait_text_in(".results", "acme is exported");

    let index = files_below(&downloads).into_iter().find(|path| path.ends_with("index.html")).unwrap();
    assert!(!read(index.clone()).contains("deal"));
    browser.click_text_in("#dialog", "Include my private rooms and group messages");
    browser.click("Export all rooms");
    browser.wait_text_in(".results", "with 2 rooms");

    browser.goto(&format!("file://{}", index.display()));
    browser.click_on("section h3 a");
    browser.wait_text_in("article", "<script>alert(\"x\")</script>");
}
