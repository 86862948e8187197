//! Starting at login, with a real `systemd --user` in namespaces of its own.

use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use distchat_tests::{Browser, Lan, Launch, binary, helpers::wait::eventually, skip};
use serde_json::{Value, json};

use super::{calls_of, desktop, fails, run, script};

/// systemd takes over all processes in its control group, so it gets a new one, and sees no other.
const ENTER: &str = r#"echo $$ > "$0/cgroup.procs"
    exec unshare --cgroup --mount --pid --ipc --uts --kill-child --mount-proc sh -ec "$1""#;
const BOOT: &str = "mount -t tmpfs none /sys/fs/cgroup; mount -t cgroup2 none /sys/fs/cgroup
    mount -t tmpfs none /run; mkdir -p /run/systemd/system; mount -t tmpfs none /etc/systemd
    /lib/systemd/systemd --user & wait";

/// A user's session, from login until this is dropped.
struct Session {
    unshare: Child,
    group: PathBuf,
    /// Runs its arguments in the session.
    enter: PathBuf,
}

impl Session {
    fn log_in(lan: &Lan) -> Self {
        let machine = lan.host(0);
        let here = lan.host(0).directory();
        let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap();
        let root = mounts.lines().find(|line| line.contains(" cgroup2 ")).unwrap().split(' ').nth(1).unwrap();
        let own = groups.lines().find_map(|line| line.strip_prefix("0::/")).unwrap();
        let group = Path::new(root).join(own).join(format!("distchat-test-{}", std::process::id()));
        fs::create_dir(&group).expect("a control group can be made");

        let mut command = Command::new("sh");
        command
            .args(["-ec", ENTER])
            .arg(&group)
            .arg(BOOT)
            .stdin(Stdio::null())
            .env_clear()
            .env("PATH", "/usr/bin:/bin");
        for (name, folder) in [("HOME", "home"), ("XDG_CONFIG_HOME", "config"), ("XDG_RUNTIME_DIR", "run")] {
            command.env(name, here.join(folder));
        }
        let unshare = lan.on(0, || command.spawn().unwrap());
        let spaces = format!("/proc/{}/ns", unshare.id());
        let here = here.display();
        let enter = format!(
            "export PATH='{here}/bin:/usr/bin:/bin' XDG_RUNTIME_DIR='{here}/run' DBUS_SESSION_BUS_ADDRESS=disabled:
            exec nsenter --mount={spaces}/mnt --pid={spaces}/pid_for_children env -C '{here}' \"$@\""
        );
        let session = Self { unshare, group, enter: script(machine, "enter", &enter) };
        eventually("systemd starts", || session.systemctl("is-active default.target") == "active");
        session
    }

    fn systemctl(&self, line: &str) -> String {
        let output = Command::new(&self.enter).args(["systemctl", "--user"]).args(line.split(' ')).output().unwrap();
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        // That ends all processes in the namespace.
        if self.unshare.kill().is_ok() {
            let _ = self.unshare.wait();
        }
        let mut remove = Command::new("find");
        remove.arg(&self.group).args(["-type", "d", "-delete"]);
        eventually("the session ends", || remove.output().is_ok_and(|output| output.status.success()));
    }
}

/// Waits until systemd runs the program, and that serves the page. Returns its process.
#[track_caller]
fn served(session: &Session, launch: &Launch, unit: &str) -> Value {
    let mut status = Value::Null;
    eventually("the page is served", || {
        status = run(launch, "service status");
        status["url"].is_string()
    });
    assert_eq!(status["process"].as_u64(), session.systemctl(&format!("show --value -p MainPID {unit}")).parse().ok());
    status["process"].take()
}

#[test]
#[ignore = "`.ci/full` runs it, as root"]
fn starts_at_login_until_it_is_switched_off() {
    if !skip::root_or_skip() || !skip::program_or_skip("systemctl", "systemd") || !skip::browser_or_skip() {
        return;
    }
    let Some(lan) = skip::loopback_or_skip() else { return };
    let machine = lan.host(0);
    let here = lan.host(0).directory();
    let odd = here.join(r#"R&D's "50%h" ${HOME} \ é"#);
    let [program, moved] = ["distchat", "moved"].map(|name| odd.join(name));
    assert!(Command::new("install").arg("-D").arg(binary::distchat()).arg(&program).status().unwrap().success());
    let inside = script(machine, "inside", r#"exec "${0%/*}/enter" "$PROGRAM" "$@""#);
    let ann = desktop(machine).env("PATH", &std::env::var("PATH").unwrap()).program(inside).data_dir(&odd);
    let ann = ann.env("PROGRAM", program.to_str().unwrap());
    // There is no journal.
    let units = here.join("config/systemd/user");
    let log = here.join("log");
    fs::create_dir_all(units.join("service.d")).unwrap();
    fs::write(units.join("service.d/log.conf"), format!("[Service]\nStandardOutput=append:{}\n", log.display()))
        .unwrap();
    fs::write(here.join("own.toml"), "log = 'distchat_node=debug'").unwrap();

    let session = Session::log_in(&lan);
    let _taken = lan.on(0, || TcpListener::bind("127.0.0.1:7000").unwrap());
    fails(&ann, "service install --port 7000", 6, "cannot listen");
    assert!(run(&ann, "service status")["entry"].is_null());
    run(&ann, "service start --port 7001");
    let installed = run(&ann, "service install --port 7002 --no-mdns --config own.toml");
    let entry = Path::new(installed["entry"].as_str().unwrap());
    let unit = entry.file_name().unwrap().to_str().unwrap();
    assert_eq!(served(&session, &ann, unit), installed["process"]);
    fails(&ann, "service install --port 7000", 6, "cannot listen");
    let before = served(&session, &ann, unit);
    session.systemctl(&format!("kill --signal KILL {unit}"));
    eventually("it ends", || run(&ann, "service status")["process"] != before);
    served(&session, &ann, unit);

    fs::rename(&program, &moved).unwrap();
    let ann = ann.env("PROGRAM", moved.to_str().unwrap());
    assert!(run(&ann, "service stop")["problem"].as_str().unwrap().contains("no longer at"));
    assert_eq!(run(&ann, "service start")["starts_at_login"], true);
    drop(session);
    let session = Session::log_in(&lan);
    let process = served(&session, &ann, unit);
    assert_eq!(calls_of(machine, "xdg-open"), [""; 0]);
    let opened = run(&ann, "open --nick Ann");
    assert_eq!([&opened["url"], &opened["options"]], [&json!("http://127.0.0.1:7002/"), &installed["options"]]);

    let mut page = Browser::open(machine, &calls_of(machine, "xdg-open")[0], (1280, 800));

    page.click("Settings");
    for on in [false, true] {
        page.run("systemd.toggleStartAtLogin");
        page.expect("systemd.startsAtLogin", on);
        eventually("the switch holds", || entry.exists() == on && run(&ann, "service status")["starts_at_login"] == on);
        assert_eq!(served(&session, &ann, unit), process);
    }
    assert_eq!(run(&ann, "service status")["options"], installed["options"]);
    page.click("Quit");
    page.wait_text("has quit");
    eventually("it ends for good", || session.systemctl(&format!("is-active {unit}")) == "inactive");

    session.systemctl(&format!("disable {unit}"));
    assert_eq!(run(&ann, "service status")["starts_at_login"], false);
    // The released unit gets the node, and neither disturbs the other.
    let process = run(&ann, "service install")["process"].take();
    fs::copy(binary::workspace().join("node/systemd/user/distchat.service"), units.join("distchat.service")).unwrap();
    fs::create_dir_all(here.join("home/.local/bin")).unwrap();
    fs::hard_link(&moved, here.join("home/.local/bin/distchat")).unwrap();
    fs::create_dir_all(machine.config_file().parent().unwrap()).unwrap();
    fs::write(machine.config_file(), format!("name = 'ann'\ndata-dir = {}", json!(odd))).unwrap();
    session.systemctl("enable --now distchat");
    let daemon: u64 = session.systemctl("show --value -p MainPID distchat").parse().unwrap();
    eventually("the daemon has the node", || run(&ann, "id")["process"] == daemon);
    assert_eq!(served(&session, &ann, unit), process);
    fails(&ann, "service remove", 3, "still online");
    assert!(run(&ann, "service status")["process"].is_null());
    assert!(!entry.exists());
    assert_eq!(session.systemctl("list-units --all --no-legend distchat-*"), "");
    assert_eq!(run(&ann, "id")["process"], daemon);

    fs::write(entry, "mine").unwrap();
    for line in ["service install", "service remove"] {
        fails(&ann, line, 1, "was not written by distchat");
    }
    assert_eq!(fs::read_to_string(entry).unwrap(), "mine");
    let saved: Value = serde_json::from_slice(&fs::read(odd.join("ann/web.json")).unwrap()).unwrap();
    let log = fs::read_to_string(log).unwrap();
    assert!(log.contains("distchat_node"), "{log}");
    assert!(!log.contains(saved["token"].as_str().unwrap()), "{log}");
}
