//! The page behind a TLS proxy: the owner's phone, and guests.

use std::{
    fs,
    net::TcpStream,
    process::{Child, Command},
};

use distchat_tests::{
    Browser, Lan, Machine, PATIENCE, Terminal,
    binary::workspace,
    clock::Clock,
    helpers::{
        command::run,
        page::{DESKTOP, PHONE, Server, assert_accessible, parts, request},
        wait::eventually,
    },
    is, skip,
};
use serde_json::{Value, json};

use super::{address_of, calls, cookie, file, response_to, secret_of, status_of};

const OWN: [&str; 2] = ["--public-url", "https://chat.example.org"];
const GUESTS: [&str; 2] = ["--guest-public-url", "https://guests.example.org"];

/// nginx on the first host, with the configuration of the guide. Only the certificate's folder differs.
struct Nginx(Child);

impl Nginx {
    fn start(lan: &Lan) -> Self {
        let folder = lan.host(0).directory();
        let certificate =
            "req -x509 -newkey rsa:2048 -nodes -subj /CN=example.org -keyout privkey.pem -out fullchain.pem";
        let made = Command::new("openssl").args(certificate.split(' ')).current_dir(folder).output().unwrap();
        assert!(made.status.success());

        let guide = fs::read_to_string(workspace().join("docs/reference/phone.md")).unwrap();
        let own = guide.split("```nginx").nth(1).unwrap().split("```").next().unwrap();
        let own = own.replace("/etc/ssl/distchat", folder.to_str().unwrap());
        let guests = own.replace("chat.example.org", "guests.example.org").replace(":7660", ":7661");
        let temporary =
            ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path tmp;"));
        let main = "user root; daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {}";
        fs::write(
            folder.join("nginx.conf"),
            format!("{main} http {{ access_log off; {} {own} {guests} }}", temporary.concat()),
        )
        .unwrap();
        lan.on(0, || {
            let mut command = Command::new("nginx");
            let nginx = Self(command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(folder).spawn().unwrap());
            eventually("nginx listens", || TcpStream::connect("127.0.0.1:443").is_ok());
            nginx
        })
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        if self.0.kill().is_ok() {
            let _ = self.0.wait();
        }
    }
}

fn phone_url(server: &Server) -> Value {
    server.process.wait_for("its URL", PATIENCE, |event| is(event, "web"))["phone_url"].clone()
}

#[test]
#[ignore = "slow"]
fn nginx_of_the_guide_serves_the_owners_phone_and_guests() {
    let Some(lan) = skip::lan_or_skip(2) else { return };
    if !skip::browser_or_skip() || !skip::program_or_skip("nginx", "nginx") {
        return;
    }
    let _nginx = Nginx::start(&lan);
    let launch = lan.host(0).chat("ann");
    let mut server = Server::start(launch.clone(), &[OWN, GUESTS].concat());
    // Chromium installs no page whose certificate has an error, even an ignored one.
    let hash = "openssl pkey -in privkey.pem -pubout -outform der | openssl dgst -sha256 -binary | openssl base64";
    let hash = Command::new("sh").args(["-c", hash]).current_dir(lan.host(0).directory()).output().unwrap().stdout;
    let args = [
        format!("--host-resolver-rules=MAP *.example.org {}", lan.address(0)),
        format!("--ignore-certificate-errors-spki-list={}", String::from_utf8(hash).unwrap().trim()),
    ];
    let options = json!({"hasTouch": true, "isMobile": true, "args": args});
    let mut phone = Browser::open_with(lan.host(1), phone_url(&server).as_str().unwrap(), PHONE, &options);

    phone.say("from the phone");
    phone.wait_line("from the phone");
    let cookies = phone.run("proxy.cookieFlags");
    assert_eq!(cookies, json!([{"secure": true, "httpOnly": true, "sameSite": "Strict"}]));

    let content: Vec<u8> = (0..30_000_000_u32).map(|at| (at % 251) as u8).collect();
    let path = file(&launch, "large.bin", &content);
    phone.pick_files(&[&path]);
    phone.click("Share");
    let returned = phone.run("proxy.downloadAndCheckFile");
    assert_eq!(returned, json!({"length": content.len(), "isIntact": true}));

    // Playwright's pages are incognito, which is the only reason against installing one.
    let manifest = phone.run("proxy.installability");
    assert_eq!(manifest, json!({"errors": [], "obstacles": [], "display": "standalone", "iconWidth": 180}));

    // A page on the home screen of iOS begins without cookies.
    phone.click("Rooms");
    phone.click("Settings");
    phone.click("Phone");
    phone.click("Show a code");
    phone.wait_any(".qr");
    assert_accessible(&mut phone);
    let code = phone.text_of(".phone-code").to_lowercase().replace('-', " ");
    phone.run("proxy.clearCookies");
    phone.reload();
    phone.fill_labelled("Code or link", "0000");
    phone.click("Sign in");
    phone.wait_text("code is wrong");
    phone.run_with("common.waitLabelled", json!(["Code or link"]));
    assert_accessible(&mut phone);

    phone.fill_labelled("Code or link", &code);
    phone.click("Sign in");
    phone.wait_line("from the phone");

    server.process.kill9();
    phone.wait_visible("#offline");
    phone.say("while down");
    server.process.begin_again();
    phone.wait_line("while down");

    phone.click("Rooms");
    phone.click("Settings");
    phone.click("Guests");
    phone.click("Let guests in");
    let joined = phone.run("proxy.joinAsGuestInNewTab");
    assert!(joined.as_str().unwrap().starts_with("https://guests.example.org/?code="), "{joined}");
    assert!(lan.on(1, || TcpStream::connect((lan.address(0), 7661)).is_err()), "guests bypass the proxy");

    calls::connect(&mut phone);
    for request in [
        json!({"do": "start-at-login", "on": false}),
        json!({"do": "quit"}),
        json!({"do": "make-backup"}),
        json!({"do": "link-start", "code": ""}),
    ] {
        assert_eq!(calls::call(&mut phone, request)["problem"]["code"], "forbidden");
    }
    // So a phone is not reminded of a backup.
    run(&launch, &["team", "create", "acme"]);
    let teams = calls::call(&mut phone, json!({"do": "team-list"}));
    assert!(teams.to_string().contains(r#""needs_backup":false"#), "{teams}");

    phone.click("Rooms");
    phone.click("Settings");
    phone.click("Phone");
    phone.click("Sign out all phones");
    phone.click("Sign out");
    phone.wait_text("no longer signed in");
    phone.fill_labelled("Code or link", "a new code");
}

#[test]
fn each_name_opens_only_its_own_port_and_the_token_none() {
    let launch = Machine::loopback().chat("ann");
    let options = [["--port", "0"], ["--guest-listen", "127.0.0.1:0"], OWN, GUESTS].concat();
    let mut server = Server::start(launch.clone(), &options);
    let (own, token) = parts(&server.url);
    let url = phone_url(&server);
    let host = "Host: chat.example.org";
    let login = format!("POST /login?token={}", secret_of(url.as_str().unwrap()));
    for (target, header, status) in [
        (&*format!("POST /login?token={token}"), "Accept: */*", 401),
        ("GET /session", &*format!("Authorization: Bearer {token}"), 401),
        (&login, "Origin: http://chat.example.org", 403),
        (&login, "Origin: https://guests.example.org", 403),
    ] {
        assert_eq!(status_of(own, target, &[host, header]), status, "{target} {header}");
    }
    assert_eq!(status_of(own, &login, &["Host: guests.example.org"]), 403);
    let phone = cookie(request(own, &login, &[host, "Origin: https://chat.example.org"]));
    assert_eq!([status_of(own, "GET /session", &[host, &phone]), status_of(own, &login, &[host])], [204, 401]);
    assert!(!phone.contains(token));
    assert!(!response_to(own, &format!("POST /login?token={token}"), &[]).contains("Secure"));
    server.process.stop();

    let server = Server::start(launch.clone(), &[&options[..], &["--guests", "general"]].concat());
    assert_eq!(phone_url(&server), Value::Null, "guests may see this terminal");
    let saved: Value = serde_json::from_slice(&fs::read(launch.profile_dir().join("web.json")).unwrap()).unwrap();
    let guests = format!("127.0.0.1:{}", saved["ports"][1]);
    assert_eq!(status_of(address_of(&server.url), "GET /session", &[host, &phone]), 204);
    assert_eq!(status_of(&guests, "GET /", &[host]), 403);
    assert_eq!(status_of(&guests, "GET /session", &["Host: guests.example.org", &phone]), 401);
}

#[test]
fn terminal_shows_a_code_that_expires() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let clock = Clock::new(machine.directory());
    let launch = machine.chat("ann").plain().set_by(&clock).options(["web", "--no-open", "--port", "0"]).options(OWN);
    let terminal = Terminal::start(launch, (120, 50));
    let screen = terminal.wait("the code", |screen| screen.contains("signed in as you") && screen.contains("█▀▀▀▀▀█"));
    let url = |start| (0..50).find_map(|row| Some(screen.row(row).split_once(start)?.1.trim().to_owned())).unwrap();
    let own = url("your page:");
    let phone = url("for your phone, once:");
    clock.set("+6m");
    let login = format!("POST /login?token={}", secret_of(&phone));
    assert_eq!(status_of(address_of(&own), &login, &["Host: chat.example.org"]), 401);
}

#[test]
fn public_url_beside_guests_is_theirs_and_does_not_expose_the_owner() {
    let options = ["--port", "0", "--guests", "general", "--guest-listen", "127.0.0.1:0", OWN[0], OWN[1]];
    let server = Server::start(Machine::loopback().chat("ann"), &options);
    assert!(server.guest_url.starts_with("https://chat.example.org/?code="), "{}", server.guest_url);
    assert_eq!(status_of(address_of(&server.url), "GET /", &["Host: chat.example.org"]), 403);
}

#[test]
#[ignore = "slow"]
fn letting_guests_in_voids_the_code_in_the_terminal() {
    if !skip::browser_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let server =
        Server::start(machine.chat("ann"), &[["--port", "0"], ["--guest-listen", "127.0.0.1:0"], OWN].concat());
    let mut ann = Browser::open(&machine, &server.url, DESKTOP);

    ann.click("Settings");
    ann.click("Guests");
    ann.click("Let guests in");
    ann.wait_visible("dialog .qr");
    let login = format!("POST /login?token={}", secret_of(phone_url(&server).as_str().unwrap()));
    assert_eq!(status_of(address_of(&server.url), &login, &["Host: chat.example.org"]), 401);
}

#[test]
fn unsuitable_public_url_is_refused() {
    for (url, words) in [
        ("http://chat.example.org", "begin with https://"),
        ("chat.example.org", "begin with https://"),
        ("https://example.org/chat", "a name of its own"),
        ("https://ann@example.org", "https://NAME:PORT"),
        ("https://example.org:70000", "https://NAME:PORT"),
        ("https://bücher.example", "in ASCII"),
        ("https://localhost", "other devices"),
        ("https://Guests.example.org:8443/", "different names"),
    ] {
        let web = Machine::loopback().chat("ann").plain().options(["web", "--no-open", "--port", "0"]);
        let refused = web.options(GUESTS).options(["--public-url", url]).refused();
        assert_eq!(refused.code, Some(2), "{url}: {refused:?}");
        assert!(refused.stderr.concat().contains(words), "{url}: {refused:?}");
    }
}
