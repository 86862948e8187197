//! `distchat relay --install`, on a server with its own `/etc`, `/var/lib`, processes and network.

use std::{
    io::{BufRead, BufReader},
    net::{TcpListener, TcpStream},
    process::{Child, Command, Stdio},
};

use distchat_tests::{
    Chat, Finished, Lan, Launch, PATIENCE, binary,
    helpers::{command::run, wait::eventually},
    skip,
};

const INSTALL: &str = "sudo distchat relay --install";
const AS_ANA: &str = "setpriv --reuid relay-admin env HOME=/run/ana";
const ANAS_RELAY: &str = "/run/ana/.local/share/distchat/.relay";
const UNIT: &str = "/etc/systemd/system/distchat-relay.service";
const PATH: &str = "/usr/local/bin:/run/ana/.cargo/bin:/usr/sbin:/usr/bin:/sbin:/bin";

struct Server {
    unshare: Child,
    shell: Launch,
}

impl Server {
    fn boot(lan: &Lan) -> Self {
        let scripts = binary::workspace().join("tests/tests/install/relay");
        let mut command = Command::new("unshare");
        command.args([
            "--mount",
            "--pid",
            "--kill-child",
            "--mount-proc",
            "sh",
            "-ec",
            include_str!("boot.sh"),
            "boot",
        ]);
        command.arg(binary::distchat()).arg(scripts.join("systemctl.py"));
        command.env("PATH", PATH).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut unshare = lan.on(0, || command.spawn()).unwrap();
        // Any earlier command would see the real system.
        let first_line = BufReader::new(unshare.stdout.take().unwrap()).lines().next();

        let spaces = format!("/proc/{}/ns", unshare.id());
        let shell = lan.host(0).chat("server").bare().plain().program("nsenter");
        let shell = shell.options([format!("--mount={spaces}/mnt"), format!("--pid={spaces}/pid_for_children")]);
        let shell = shell.options(["env", "-i", "HOME=/run/root", &format!("PATH={PATH}"), "sh", "-ec"]);
        let server = Self { unshare, shell };
        assert_eq!(first_line.expect("the server boots").unwrap(), "ready");
        server
    }

    #[track_caller]
    fn run(&self, script: &str) -> Finished {
        let finished = self.shell.clone().options([script]).run(b"");
        assert_eq!(finished.code, Some(0), "{script}: {finished:?}");
        finished
    }

    #[track_caller]
    fn output(&self, script: &str) -> String {
        self.run(script).stdout.join("\n")
    }

    fn service_command(&self) -> String {
        self.output("xargs -0 </proc/$(cat /run/pid)/cmdline")
    }

    /// Also checks that no address is printed.
    #[track_caller]
    fn fails(&self, script: &str, code: i32, why: &str) {
        let finished = self.shell.clone().options([script]).run(b"");
        assert_eq!(finished.code, Some(code), "{script}: {finished:?}");
        assert!(finished.stdout.is_empty() && finished.stderr.concat().contains(why), "{script}: {finished:?}");
    }

    /// Returns Ana's running relay, and its address.
    fn start_by_hand(&self, port: u16) -> (Chat, String) {
        let options = format!("--public 127.0.0.1:{port} --max-stored '50 GB' --keep '90 days'");
        let script = format!("echo $$ >/run/by-hand; exec {AS_ANA} distchat relay {options}");
        let relay = Chat::start(self.shell.clone().options([script]));
        let line = relay.wait_for("the address", PATIENCE, |_| true);
        (relay, line.as_str().unwrap().to_owned())
    }

    /// A killed relay leaves its newest mail in the database's log.
    fn kill(&self, mut by_hand: Chat) {
        self.run("kill -KILL $(cat /run/by-hand)");
        by_hand.wait_exit(PATIENCE);
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // This closes its input, which ends all processes in the namespace.
        let _ = self.unshare.wait();
    }
}

fn lan_or_skip() -> Option<Lan> {
    if !skip::root_or_skip() || !skip::program_or_skip("/usr/bin/python3", "python3") {
        return None;
    }
    skip::loopback_or_skip()
}

#[test]
#[ignore = "slow"]
fn relay_that_ran_by_hand_becomes_a_service_with_its_address_and_mail() {
    let Some(lan) = lan_or_skip() else { return };
    let guide = std::fs::read_to_string(binary::workspace().join("docs/guide/relay.md")).unwrap();
    assert!(guide.contains(&format!("```sh\n{INSTALL}\n```")));
    let server = Server::boot(&lan);
    server.fails(&format!("{AS_ANA} distchat relay --install"), 1, "sudo /run/ana/.cargo/bin/distchat");
    server.fails(&format!("rmdir /run/systemd/system; {INSTALL}"), 1, "needs Linux with systemd");
    server.run("mkdir /run/systemd/system");
    server.fails(INSTALL, 2, "no relay was found");

    let (by_hand, address) = server.start_by_hand(7652);
    let ann = lan.host(0).chat("ann");
    run(&ann, &["private", "team", "--via", &address]);
    let invited = run(&ann, &["invite", "p/team"]);
    run(&ann, &["send", "p/team", "--linger", "60", "this has waited"]);
    server.fails(INSTALL, 3, "still running");
    server.kill(by_hand);

    let _taken = lan.on(0, || TcpListener::bind("127.0.0.1:7000").unwrap());
    let on_taken_port = format!("{INSTALL} --public 127.0.0.1:7000 --listen 127.0.0.1:7000");
    server.fails(&on_taken_port, 1, "7000");
    server.run(&format!("test ! -e {UNIT}; ! systemctl is-enabled distchat-relay"));
    let own_address = format!("{AS_ANA} distchat relay --address");
    assert_eq!(server.output(&own_address), address);

    let installed = server.run(INSTALL);
    lan.on(0, || TcpStream::connect("127.0.0.1:7652")).unwrap();
    assert_eq!(installed.stdout.concat(), address);
    assert!(installed.stderr.concat().contains("systemctl disable --now distchat-relay"), "{installed:?}");
    server.run(&format!("test ! -e {ANAS_RELAY}; systemctl is-enabled distchat-relay"));
    server.fails(&own_address, 8, "relay is a service");
    let running = server.service_command();
    assert!(running.ends_with(" --max-stored=50000000000 --keep=90d"), "{running}");

    // A change that fails leaves the service running, with the program and the options of the last change.
    assert_eq!(server.output(&format!("{INSTALL} --metrics 127.0.0.1:7001")), address);
    let list_programs = "ls -A --inode /usr/local/bin";
    let programs = server.output(list_programs);
    server.fails(&on_taken_port, 1, "as before");
    assert_eq!(server.output(list_programs), programs);
    lan.on(0, || TcpStream::connect("127.0.0.1:7001")).unwrap();

    let (second, second_address) = server.start_by_hand(7002);
    server.kill(second);
    server.fails(INSTALL, 2, "two relays");
    assert_eq!(server.output(&own_address), second_address);

    let bob = lan.host(0).chat("bob");
    run(&bob, &["accept", invited[0]["invitation"].as_str().unwrap()]);
    let _online = bob.clone().room("p/team").start();
    eventually("Bob gets the mail", || {
        run(&bob, &["history", "p/team"]).iter().any(|line| line["text"] == "this has waited")
    });
    assert!(!server.output("cat /run/journal").contains(&address));
}

#[test]
#[ignore = "slow"]
fn relay_service_that_was_set_up_by_hand_keeps_its_address_and_options() {
    let Some(lan) = lan_or_skip() else { return };
    let server = Server::boot(&lan);
    let (by_hand, address) = server.start_by_hand(7652);
    server.kill(by_hand);
    let packaged = binary::workspace().join("node/systemd/distchat-relay.service");
    let packaged = packaged.display();
    server.run(&format!(
        "install /run/ana/.cargo/bin/distchat /usr/local/bin
        id distchat-relay || useradd --system --home-dir /var/lib/distchat-relay distchat-relay
        mkdir -p /var/lib/distchat-relay /etc/systemd/system
        mv {ANAS_RELAY} /var/lib/distchat-relay/
        chown -R distchat-relay: /var/lib/distchat-relay
        cp '{packaged}' {UNIT}
        echo 'OPTIONS=--keep 7d --max-stored 1G' >/etc/default/distchat-relay
        systemctl daemon-reload
        systemctl start distchat-relay"
    ));

    assert_eq!(server.output(&format!("{INSTALL} --max-stored 2G")), address);
    let running = server.service_command();
    assert!(running.starts_with("/usr/local/bin/distchat relay "), "{running}");
    assert!(running.ends_with(" --keep 7d --max-stored=2G"), "{running}");
    server.run(&format!("cmp '{packaged}' {UNIT}.old"));

    server.run("systemctl stop distchat-relay; rm -r /var/lib/distchat-relay");
    let fresh = server.output(&format!("{INSTALL} --public 127.0.0.1:7003"));
    assert!(fresh.starts_with("127.0.0.1:7003:"), "{fresh}");
    lan.on(0, || TcpStream::connect("127.0.0.1:7003")).unwrap();

    // A service with a folder of its own is not replaced by a new relay.
    server.run(&format!(
        "systemctl stop distchat-relay
        mv /var/lib/distchat-relay /var/lib/own
        sed -i 's|--data-dir [^ ]*|--data-dir /var/lib/own|' {UNIT}
        systemctl daemon-reload
        systemctl start distchat-relay"
    ));
    server.fails(&format!("{INSTALL} --public 127.0.0.1:7003"), 2, "that relay's --data-dir");
    lan.on(0, || TcpStream::connect("127.0.0.1:7003")).unwrap();
    assert_eq!(server.output(&format!("systemctl stop distchat-relay; {INSTALL} --data-dir /var/lib/own")), fresh);

    // Release 0.6 has not noted its options, but `listen` may be in the user's configuration.
    server.run(&format!(
        "systemctl stop distchat-relay
        mv /var/lib/distchat-relay/.relay {ANAS_RELAY}
        rm {ANAS_RELAY}/last-options
        mkdir -p /run/ana/.config/distchat
        echo 'listen = [\"127.0.0.1:7004\"]' >/run/ana/.config/distchat/config.toml"
    ));
    let moved = server.run(INSTALL);
    assert!(moved.stderr.concat().contains("if you gave this relay limits"), "{moved:?}");
    lan.on(0, || TcpStream::connect("127.0.0.1:7004")).unwrap();
}
