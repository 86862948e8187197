//! Files on the page: pasting, the preview, pictures, players and voice notes.

use distchat_tests::{
    Browser, Chat, Launch, Machine, PATIENCE,
    helpers::{
        chats::pair,
        command::run,
        page::{DESKTOP, Server, assert_accessible, parts, request},
    },
    is, skip,
};
use serde_json::json;

use super::{GIF, file, newest_file_path, status_of};

fn share(launch: &Launch, name: &str, content: &[u8]) {
    run(launch, &["share", "general", file(launch, name, content).to_str().unwrap()]);
}

/// Returns a field of each file in a room, the oldest first.
fn listed(launch: &Launch, room: &str, field: &str) -> Vec<String> {
    let list = run(launch, &["files", room]).remove(0);
    list["files"].as_array().unwrap().iter().map(|file| file[field].as_str().unwrap().to_owned()).collect()
}

/// Two minutes of silence.
fn wav() -> Vec<u8> {
    let samples = 120 * 8000_u32;
    let format = b"WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0data";
    let silence = vec![0x80; samples as usize];
    [&b"RIFF"[..], &(samples + 36).to_le_bytes(), format, &samples.to_le_bytes(), &silence].concat()
}

#[test]
#[ignore = "slow"]
fn paste_takes_the_text_unless_that_only_names_the_file() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server = Server::on_loopback(machine.chat("ann"));
    let options = json!({"permissions": ["clipboard-read", "clipboard-write"]});
    let mut ann = Browser::open_with(&machine, &server.url, DESKTOP, &options);

    ann.click_on("#text");
    ann.run("media.copyCellsWithTheirImage");
    ann.press("Control+V");
    ann.wait_draft("a\t1\nb\t2");
    for (text, html, is_file) in [
        ("https://example.org/", "<table><tr><td>https://example.org/", false),
        ("Some words.", "<p>Some words.", false),
        ("", "", true),
        ("my cat.png", "", true),
        ("/home/ann/my cat.png", "", true),
        ("x-special/nautilus-clipboard\ncopy\nfile:///my%20cat.png\n", "", true),
        ("https://example.org/cat?size=2", "<img src=cat>", true),
    ] {
        assert_eq!(ann.run_with("media.isPastedAsFile", json!([text, html])), is_file, "{text}");
        if is_file {
            ann.wait_text_in(".previews", "my cat.png");
            ann.click("Cancel");
        }
    }
}

#[test]
#[ignore = "slow"]
fn previewed_images_are_shared_once_with_one_caption_and_open_in_the_viewer() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    let mut ann = Browser::open_on_phone(&machine, &server.url);

    ann.say("ready");
    ann.wait_line("ready");
    ann.run("media.pickFourImages");
    ann.fill_labelled("Caption", &format!("link{}", "-01ab".repeat(9)));
    ann.click("Share");
    ann.wait_containing("dialog[open] [role=alert]:not([hidden])", "the code that links a device");
    ann.fill_labelled("Caption", "day one");
    assert_accessible(&mut ann);

    ann.click("Remove <img src=x onerror=alert(1)>.png");
    // The second file arrives, and its answer is lost.
    ann.run("media.loseAnswerToWideImage");
    ann.click("Share");
    ann.wait_text("The upload of wide.png has failed");
    ann.click("Share");
    ann.wait_hidden("dialog");
    assert_eq!(listed(&launch, "general", "name"), ["icon.png", "wide.png", "tall.png"]);
    assert_eq!(listed(&launch, "general", "caption"), ["day one", "", ""]);
    let sizes = ann.run("media.pictureSizes");
    assert_eq!(sizes["icon"], json!({"width": 32, "height": 32}));
    assert_eq!(sizes["wideFits"], true);
    assert_eq!(sizes["wideRatio"], 2);
    assert_eq!(sizes["tall"], json!({"width": 75, "height": 300}));

    ann.run("media.tapWideImage");
    ann.wait_text("2 of 3");
    assert_accessible(&mut ann);

    ann.run("media.browseByKeysAndButton");
    ann.run("media.swipeToTallImage");
    let saved = ann.run("media.downloadAndCloseViewer");
    assert_eq!(saved, "tall.png");
}

#[test]
#[ignore = "slow"]
fn deleted_picture_leaves_the_viewer() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    let mut ann = Browser::open_with(&machine, &server.url, DESKTOP, &json!({}));
    for name in ["first.gif", "second.gif", "third.gif"] {
        share(&launch, name, &[GIF, name.as_bytes()].concat());
    }
    let ids = listed(&launch, "general", "id");
    ann.wait_visible(".picture img[alt='third.gif']");
    ann.click_on(".picture:has(img[alt='second.gif'])");
    ann.wait_text("2 of 3");

    run(&launch, &["delete", "general", "--id", &ids[0]]);
    ann.wait_text("1 of 2");
    run(&launch, &["delete", "general", "--id", &ids[1]]);
    ann.wait_hidden("dialog");
}

#[test]
#[ignore = "slow"]
fn large_photo_is_fetched_when_it_stays_in_view() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let start = |name| machine.chat(name).room("general").options(["--file-quota", "13000000"]).start();
    let ann = start("ann");
    let mut bob = start("bob");
    let cem = start("cem");
    ann.wait_peers(2);
    let photo = |chat: &Chat, name: &str, size: usize| {
        share(chat.launch(), name, &[GIF, name.as_bytes(), &vec![0; size]].concat());
        ann.wait_for(name, PATIENCE, |event| is(event, "file") && event["name"] == name);
    };
    let talk = |topic: &str| {
        for number in 0..30 {
            bob.say(&format!("{topic} {number}."));
        }
        ann.wait_text(&format!("{topic} 29."));
    };
    talk("before");
    photo(&bob, "passed.gif", 5_900_000);
    talk("between");
    photo(&bob, "cancelled.gif", 5_900_000);
    photo(&bob, "over-quota.gif", 13_000_000);
    photo(&cem, "muted.gif", 5_900_000);
    photo(&bob, "seen.gif", 5_900_000);
    talk("after");
    bob.stop();
    for (command, state) in [("/get cancelled.gif", "waiting"), ("/cancel cancelled.gif", "failed")] {
        ann.send(command);
        ann.wait_for(state, PATIENCE, |event| is(event, "transfer") && event["state"] == state);
    }
    bob.restart();

    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    let mut page = Browser::open(&machine, "about:blank", (1280, 600));
    page.run_with("media.openWithStoppableClock", json!([server.url]));

    page.wait_line("passed.gif");
    page.wait_line("seen.gif");
    page.say("/mute cem");
    page.wait_visible(".muted");
    // The page's clock stands still, so that the scroll is fast on any machine.
    page.run("media.scrollPastPhotoWithClockStopped");
    page.run("media.waitForSeenPhoto");
    page.run("media.getPhotoOverQuota");
    page.wait_text("raise --file-quota");
    assert_eq!(listed(ann.launch(), "general", "state"), ["remote", "failed", "remote", "remote", "held"]);
}

#[test]
#[ignore = "slow"]
fn players_outlast_a_reaction_and_play_only_media() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let server = Server::start(machine.chat("ann"), &["--port", "0"]);
    share(ann.launch(), "list.mp4", b"#EXTM3U\n#EXTINF:1,\npart.ts\n");
    share(ann.launch(), "broken.mp3", b"ID3\x03 and no more");
    share(bob.launch(), "song.wav", &wav());
    let mut page = Browser::open(&machine, &server.url, (1280, 1200));

    page.run("media.waitForUnplayableFiles");
    page.run("media.recordAndShareFilm");
    page.run("media.playSong");
    page.hover_line("song.wav");
    page.click("Thumbs up");
    page.wait_visible(".reactions");
    page.expect("media.songState", json!({"isOnPage": true, "isPaused": false, "keptPosition": true}));
    assert_accessible(&mut page);

    page.run("media.playFilmUntilSongPauses");
}

#[test]
#[ignore = "slow"]
fn downloads_have_ranges_and_the_type_of_their_content() {
    let launch = Machine::loopback().chat("ann");
    let server = Server::on_loopback(launch.clone());
    let (address, token) = parts(&server.url);
    let bearer = format!("Authorization: Bearer {token}");
    let path = |content: &[u8]| {
        share(&launch, "a.mp4", content);
        newest_file_path(&launch, "general")
    };
    let mut content: String = (0..400_000).map(|number| format!("{number:07} ")).collect();
    content.replace_range(..4, "fLaC");
    let song = path(content.as_bytes());
    let size = content.len();
    for (asked, status, range) in [
        ("0-1", 206, 0..2),
        ("70001-2900000", 206, 70_001..2_900_001),
        ("3199990-", 206, 3_199_990..size),
        ("3199990-18446744073709551615", 206, 3_199_990..size),
        ("-5", 206, size - 5..size),
        ("-9999999", 206, 0..size),
        ("3200000-", 416, 0..0),
        ("-0", 416, 0..0),
        ("5-2", 200, 0..size),
        ("0-1,5-6", 200, 0..size),
    ] {
        for method in ["GET", "HEAD"] {
            let (code, response) =
                request(address, &format!("{method} {song}"), &[&bearer, &format!("Range: bytes={asked}")]);
            let (head, body) = response.split_once("\r\n\r\n").unwrap();
            let expected = match status {
                206 => format!("content-range: bytes {}-{}/{size}", range.start, range.end - 1),
                416 => format!("content-range: bytes */{size}"),
                _ => "accept-ranges: bytes".to_owned(),
            };
            assert_eq!(code, status, "{asked}: {head}");
            assert!(head.contains(&expected), "{asked}: {head}");
            assert!(code == 416 || head.contains(&format!("content-length: {}\r", range.len())), "{asked}: {head}");
            let expected_body = if method == "GET" { &content[range.clone()] } else { "" };
            assert!(body == expected_body, "{method} {asked}");
        }
    }
    let other = [&*bearer, "Range: bytes=0-1", "If-Range: \"other\""];
    assert_eq!(status_of(address, &format!("GET {song}"), &other), 200);
    for (content, media_type) in [
        (&b"\0\0\0\x18ftypisom"[..], Some("video/mp4")),
        (b"\0\0\0\x18ftypM4A ", Some("audio/mp4")),
        (b"\0\0\0\x18ftypheic", None),
        (b"#EXTM3U\n", None),
        (b"%PDF-1.7", None),
        (b"<svg onload='alert(1)'/>", None),
        (b"", None),
    ] {
        let target = format!("GET {}", path(content));
        let (_, saved) = request(address, &target, &[&bearer]);
        assert!(saved.contains(media_type.unwrap_or("application/octet-stream")), "{saved}");
        assert!(saved.contains("attachment;"), "{saved}");
        assert!(saved.contains("sandbox;"), "{saved}");
        let (played, _) = request(address, &format!("{target}&play=true"), &[&bearer]);
        assert_eq!(played, if media_type.is_some() { 200 } else { 415 });
    }
}

#[test]
#[ignore = "slow"]
fn voice_note_goes_to_its_room_and_releases_the_microphone() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let server = Server::on_loopback(launch.clone());
    let options = json!({"args": ["--use-fake-device-for-media-stream", "--deny-permission-prompts"]});
    let mut ann = Browser::open_with(&machine, &server.url, DESKTOP, &options);

    ann.click("Record a voice note");
    ann.wait_text("The microphone is not allowed");
    ann.run("media.allowAndWatchMicrophone");
    ann.click("Record a voice note");
    ann.run("media.waitForTimer");
    assert_accessible(&mut ann);

    ann.click("Discard");
    ann.expect("media.isMicrophoneOn", false);
    ann.click("Record a voice note");
    ann.run("media.waitForTwoRecordedSeconds");
    ann.say("/join other");
    ann.run("media.waitUntilMicrophoneIsOff");
    ann.run("media.playRecording");
    assert_accessible(&mut ann);

    ann.click("Send the voice note");
    ann.wait_detached("#recorder");
    ann.say("/join general");
    ann.run("media.waitForVoiceNote");
    let names = listed(&launch, "general", "name");
    assert_eq!(names.len(), 1, "{names:?}");
    assert!(names[0].starts_with("Voice note "), "{names:?}");
    assert_eq!(listed(&launch, "other", "name"), [""; 0]);

    // As on plain HTTP.
    ann.run("media.removeMediaDevices");
    ann.reload();
    ann.wait_any("#log audio");
    ann.expect_count("#record", 0);
}
