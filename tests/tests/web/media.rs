//! Files on the page: pasting, the preview, pictures, players and voice notes.

use distchat_tests::{Machine, skip};
use serde_json::json;

use super::*;
use crate::{common::pair, private::run};

/// Script that makes a PNG file, for `setInputFiles`.
const PNG: &str = "const png = async (name, width, height) => ({name, mimeType: 'image/png', buffer: Buffer.from(
    await page.evaluate(([width, height]) => {
        const canvas = Object.assign(document.createElement('canvas'), {width, height});
        canvas.getContext('2d').fillRect(0, 0, width, height);
        return canvas.toDataURL().split(',')[1];
    }, [width, height]), 'base64')});";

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
    ann.run(
        "await page.click('#text');
        await page.evaluate(async () => {
            const image = await new Promise((resolve) => document.createElement('canvas').toBlob(resolve));
            const cells = new Blob(['a\\t1\\nb\\t2'], {type: 'text/plain'});
            await navigator.clipboard.write([new ClipboardItem({'text/plain': cells, 'image/png': image})]);
        });
        await page.keyboard.press('Control+V');
        await page.waitForFunction(() => text.value === 'a\\t1\\nb\\t2')",
    );
    for (text, html, is_file) in [
        ("https://example.org/", "<table><tr><td>https://example.org/", false),
        ("Some words.", "<p>Some words.", false),
        ("", "", true),
        ("my cat.png", "", true),
        ("/home/ann/my cat.png", "", true),
        ("x-special/nautilus-clipboard\ncopy\nfile:///my%20cat.png\n", "", true),
        ("https://example.org/cat?size=2", "<img src=cat>", true),
    ] {
        let script = format!(
            "return page.evaluate(([plain, html]) => {{
                const clipboardData = new DataTransfer();
                clipboardData.items.add(new File(['x'], 'my cat.png'));
                clipboardData.setData('text/plain', plain);
                clipboardData.setData('text/html', html);
                return !text.dispatchEvent(new ClipboardEvent('paste', {{clipboardData, bubbles: true, cancelable: true}}));
            }}, {})",
            json!([text, html])
        );
        assert_eq!(ann.run(&script), is_file, "{text}");
        if is_file {
            ann.run("await page.locator('.previews').getByText('my cat.png').waitFor(); await click('Cancel')");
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
    ann.run(&format!(
        "{PNG} await say('ready'); await line('ready').waitFor();
        await page.setInputFiles('#picker', [await png('icon.png', 32, 32), await png('<img src=x onerror=alert(1)>.png', 9, 9)]);
        await page.setInputFiles('dialog [type=file]', [await png('wide.png', 2000, 1000), await png('tall.png', 500, 2000)]);
        await page.waitForFunction(() => [...document.querySelectorAll('.thumbnail img')].filter((i) => i.naturalWidth).length == 4);
        await page.getByLabel('Caption').fill('day one')"
    ));
    assert_accessible(&mut ann);
    // The second file arrives, and its answer is lost.
    ann.run(
        "await click('Remove <img src=x onerror=alert(1)>.png');
        await page.evaluate(() => {
            const send = XMLHttpRequest.prototype.send;
            XMLHttpRequest.prototype.send = function (file) {
                if (file.name === 'wide.png') [this.onload, XMLHttpRequest.prototype.send] = [this.onerror, send];
                send.call(this, file);
            };
        });
        await click('Share'); await page.getByText('The upload of wide.png has failed').waitFor();
        await click('Share'); await page.locator('dialog').waitFor({state: 'hidden'})",
    );
    assert_eq!(listed(&launch, "general", "name"), ["icon.png", "wide.png", "tall.png"]);
    assert_eq!(listed(&launch, "general", "caption"), ["day one", "", ""]);
    let sizes = ann.run(
        "await page.waitForFunction(() => document.querySelectorAll('.picture:not(.loading)').length == 3);
        const [icon, wide, tall] = await page.$$eval('.picture img', (all) => all.map(({width, height}) => ({width, height})));
        return [icon, wide.width < 360, Math.round(wide.width / wide.height), tall]",
    );
    assert_eq!(sizes, json!([{"width": 32, "height": 32}, true, 2, {"width": 75, "height": 300}]));

    ann.run("await page.getByAltText('wide.png').tap(); await page.getByText('2 of 3').waitFor()");
    assert_accessible(&mut ann);
    let saved = ann.run(
        "const shows = (name) => page.locator('.stage').getByAltText(name).waitFor();
        await page.keyboard.press('ArrowLeft'); await shows('icon.png');
        await page.keyboard.press('ArrowLeft'); await click('Next image'); await shows('wide.png');
        const input = await context.newCDPSession(page);
        for (const [type, x] of [['touchStart', 280], ['touchMove', 200], ['touchMove', 100], ['touchEnd']])
            await input.send('Input.dispatchTouchEvent', {type, touchPoints: x ? [{x, y: 350}] : []});
        await shows('tall.png');
        const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', {name: 'Download'}).press('Enter')]);
        await page.keyboard.press('Escape'); await page.locator('dialog').waitFor({state: 'hidden'});
        return download.suggestedFilename()",
    );
    assert_eq!(saved, "tall.png");
}

#[test]
#[ignore = "slow"]
fn large_photo_is_fetched_when_it_stays_in_view() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let start = |name| machine.chat(name).room("general").options(["--file-quota", "13000000"]).start();
    let (ann, mut bob, cem) = (start("ann"), start("bob"), start("cem"));
    ann.wait_peers(2);
    let photo = |chat: &Chat, name: &str, size: usize| {
        share(chat.launch(), name, &[GIF, name.as_bytes(), &vec![0; size]].concat());
        ann.wait_for(name, PATIENCE, |event| is(event, "file") && event["name"] == name);
    };
    let talk = |topic: &str| {
        (0..30).for_each(|number| bob.say(&format!("{topic} {number}.")));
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
    let mut page = Browser::open(&machine, &server.url, (1280, 600));
    // The page's clock stands still, so that the scroll is fast on any machine.
    page.run(
        "await line('passed.gif').waitFor(); await line('seen.gif').waitFor();
        await say('/mute cem'); await page.locator('.muted').waitFor();
        await page.clock.install({time: Date.now()}); await page.clock.pauseAt(Date.now() + 5000);
        for (const name of ['passed.gif', 'over-quota.gif']) await line(name).evaluate((line) => new Promise((resolve) => {
            new IntersectionObserver((entries) => entries.at(-1).isIntersecting && resolve()).observe(line);
            line.scrollIntoView({block: 'center'});
        }));
        await page.clock.resume();
        await page.locator('.picture:not(.loading)').getByAltText('seen.gif').waitFor();
        await line('over-quota.gif').getByRole('button', {name: 'Get file'}).click();
        await page.getByText('raise --file-quota').waitFor()",
    );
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
    page.run(
        "for (const name of ['list.mp4', 'broken.mp3']) await line(name).getByText('cannot play it').waitFor();
        const film = await page.evaluate(async () => {
            const canvas = document.createElement('canvas');
            const recorder = new MediaRecorder(canvas.captureStream(), {mimeType: 'video/webm'});
            const parts = [], timer = setInterval(() => canvas.getContext('2d').fillRect(0, 0, 9, 9), 20);
            await new Promise((resolve) => {
                recorder.ondataavailable = ({data}) => (parts.push(data), parts.length == 5 && recorder.stop());
                recorder.onstop = resolve;
                recorder.start(50);
            });
            clearInterval(timer);
            return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
        });
        await page.setInputFiles('#picker', {name: 'film.webm', mimeType: 'video/webm', buffer: Buffer.from(film)});
        await click('Share');
        await page.waitForFunction(() => document.querySelector('#log video')?.videoWidth == 300);
        await page.waitForFunction(() => (window.song = document.querySelector('audio'))?.duration == 120);
        await page.evaluate(() => (song.currentTime = 10, song.loop = true, song.play()));
        await line('song.wav').hover(); await click('Thumbs up'); await page.locator('.reactions').waitFor()",
    );
    let state = "return page.evaluate(() => [song.isConnected, song.paused, song.currentTime >= 10])";
    page.expect(state, json!([true, false, true]));
    assert_accessible(&mut page);
    page.run("await page.locator('#log video').evaluate((video) => video.play()); await page.waitForFunction(() => song.paused)");
}

#[test]
fn downloads_have_ranges_and_the_type_of_their_content() {
    let launch = Machine::loopback().chat("ann");
    let server = Server::on_loopback(launch.clone());
    let (address, token) = parts(&server.url);
    let bearer = format!("Authorization: Bearer {token}");
    let path = |content: &[u8]| {
        share(&launch, "a.mp4", content);
        let mut socket = std::os::unix::net::UnixStream::connect(launch.profile_dir().join("socket")).unwrap();
        writeln!(socket, r#"{{"id":1,"do":"files","room":"general","count":1}}"#).unwrap();
        let answer = serde_json::Deserializer::from_reader(socket).into_iter::<Value>().nth(1).unwrap().unwrap();
        let key: distchat_node::Key = serde_json::from_value(answer["answer"]["files"][0]["key"].clone()).unwrap();
        format!("/file?room=general&key={}", key.to_bytes().map(|byte| format!("{byte:02x}")).concat())
    };
    let mut content: String = (0..400_000).map(|number| format!("{number:07} ")).collect();
    content.replace_range(..4, "fLaC");
    let (song, size) = (path(content.as_bytes()), content.len());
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
            assert!(code == status && head.contains(&expected), "{asked}: {head}");
            assert!(code == 416 || head.contains(&format!("content-length: {}\r", range.len())), "{asked}: {head}");
            assert!(body == if method == "GET" { &content[range.clone()] } else { "" }, "{method} {asked}");
        }
    }
    let other = [&*bearer, "Range: bytes=0-1", "If-Range: \"other\""];
    assert_eq!(request(address, &format!("GET {song}"), &other).0, 200);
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
        assert!(saved.contains("attachment;") && saved.contains("sandbox;"), "{saved}");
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
    ann.run(
        "await click('Record a voice note'); await page.getByText('The microphone is not allowed').waitFor();
        await context.grantPermissions(['microphone']);
        await page.evaluate(() => {
            const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
            navigator.mediaDevices.getUserMedia = async (wanted) => (window.stream = await open(wanted));
        });
        await click('Record a voice note'); await page.getByRole('timer').waitFor()",
    );
    assert_accessible(&mut ann);
    ann.run("await click('Discard')");
    ann.expect("return page.evaluate(() => stream.active)", false);
    ann.run(
        "await click('Record a voice note'); await page.getByRole('timer').filter({hasNotText: /0:0[01]/}).waitFor();
        await say('/join other'); await page.waitForFunction(() => !stream.active);
        await page.waitForFunction(() => isFinite(document.querySelector('#recorder audio')?.duration));
        await page.locator('#recorder audio').evaluate((audio) => audio.play())",
    );
    assert_accessible(&mut ann);
    ann.run(
        "await click('Send the voice note'); await page.locator('#recorder').waitFor({state: 'detached'});
        await say('/join general');
        await page.waitForFunction(() => ((audio) => audio?.duration > 0 && isFinite(audio.duration))(document.querySelector('#log audio')))",
    );
    let names = listed(&launch, "general", "name");
    assert!(names.len() == 1 && names[0].starts_with("Voice note "), "{names:?}");
    assert_eq!(listed(&launch, "other", "name"), [""; 0]);

    // As on plain HTTP.
    ann.run("await page.addInitScript(() => delete Navigator.prototype.mediaDevices); await page.reload(); await page.waitForSelector('#log audio')");
    ann.expect("return page.locator('#record').count()", 0);
}
