//! The real program passes files between the hosts of a LAN. Baselines are `scp` and raw TCP on the same link.
//!
//! A file is *held* once it is in the fetcher's profile, and *saved* once it is in the folder for downloads.

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    path::Path,
    process::{Command, Stdio},
    thread::{self, sleep},
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, ensure};
use distchat_tests::{Chat, Lan, gauge, is, skip};

use crate::machine::percentile;
use crate::slow_link::{LinkOptions, raw_tcp};

const PATIENCE: Duration = Duration::from_secs(1800);
/// The pause between the messages that are timed.
const PAUSE: Duration = Duration::from_millis(50);
/// How much a plain copy reads at once.
const BUFFER: usize = 1 << 20;

/// One host fetches a file from another. A link of 0 kbit/s has no limit.
pub(crate) fn pair(scratch: &Path, bytes: u64, LinkOptions { kilobits, round_trip_ms, .. }: LinkOptions) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(2);
    let is_limited = kilobits > 0;
    let _link = if is_limited { Some(lan.slow_link(0, kilobits, round_trip_ms)) } else { None };
    let chats = start(&lan, scratch, 2);
    let source = scratch.join("source");
    let sender = &chats[0];
    let fetcher = &chats[1];
    let mut quiet = Vec::new();
    for number in 0..20 {
        quiet.push(latency(sender, fetcher, &format!("quiet {number}")));
    }
    let idle = [sender, fetcher].map(|chat| gauge::rss(chat.pid()));
    for chat in &chats {
        gauge::forget_peak(chat.pid());
    }
    let shared = share(&chats, &source, bytes)?;

    let mut busy = Vec::new();
    let start = Instant::now();
    let cpu = cpu_of(&chats);
    fetcher.send("/get");
    let (held, saved) = thread::scope(|scope| {
        let done = scope.spawn(|| (wait(fetcher, "held", "source", start), wait(fetcher, "saved", "source", start)));
        // On a link without a limit, the messages would only take processor time from the transfer.
        while is_limited && !done.is_finished() {
            busy.push(latency(sender, fetcher, &format!("busy {}", busy.len())));
            // Below 10 Mbit/s the pause grows, so that the messages keep to a small share of the link.
            sleep(PAUSE * (10_000 / kilobits).max(1) as u32);
        }
        done.join().ok().context("the file has not arrived")
    })?;
    let cpu = cpu_of(&chats) - cpu;
    let grown = |chat: &Chat, idle: u64| gauge::peak(chat.pid()).saturating_sub(idle) as f64 / 1e6;
    println!(
        "  {} MB: shared in {shared:.2?}; held after {held:.2?}, saved after {saved:.2?}; {cpu:.1?} of CPU",
        bytes / 1_000_000
    );
    println!("  memory above idle: sender {:.0} MB, fetcher {:.0} MB", grown(sender, idle[0]), grown(fetcher, idle[1]));
    // A running node would write to its folder while that is deleted.
    drop(chats);
    // Delete the fetcher's folder, so that the disk has space for the baseline's copy.
    fs::remove_dir_all(scratch.join("1"))?;
    if !is_limited {
        let (copied, synced) = scp(&lan, scratch, &source)?;
        let ratio = |ours: Duration| 100. * synced.div_duration_f64(ours);
        println!(
            "  scp {copied:.2?}, on disk after {synced:.2?}: held {:.0} %, saved {:.0} %",
            ratio(held),
            ratio(saved)
        );
    } else {
        let raw = raw_tcp(&lan, 1, bytes)?;
        println!(
            "  {kilobits} kbit/s, {round_trip_ms} ms: raw TCP {raw:.2?}: {:.0} %",
            100. * raw.div_duration_f64(held)
        );
        let quiet = percentile(&mut quiet, 50);
        let p50 = percentile(&mut busy, 50);
        let p99 = percentile(&mut busy, 99);
        println!("  a message takes {quiet:.1?} before; meanwhile {p50:.1?}, p99 {p99:.1?} of {}", busy.len());
    }
    Ok(())
}

/// One host fetches a file alone, and then all fetch another at once. Each host has a link of its own.
pub(crate) fn class(scratch: &Path, bytes: u64, LinkOptions { kilobits, joiners, .. }: LinkOptions) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(1 + joiners);
    for host in 0..=joiners {
        lan.limit(host, kilobits);
    }
    let chats = start(&lan, scratch, 1 + joiners);
    let mut times = Vec::new();
    for (name, count) in [("one", 1), ("all", joiners)] {
        // The sizes differ, so that nobody has the second file already.
        share(&chats, &scratch.join(name), bytes + count as u64)?;
        let fetchers = chats.iter().skip(1).take(count);
        let start = Instant::now();
        for chat in fetchers.clone() {
            chat.send("/get");
        }
        for chat in fetchers {
            wait(chat, "held", name, start);
        }
        times.push(start.elapsed());
    }
    if let [one, all] = times[..] {
        println!("  one host {one:.1?}; {joiners} at once {all:.1?}: a ratio of {:.2}", all.div_duration_f64(one));
    }
    Ok(())
}

/// Gets a file through a daemon, and then with a node of the command's own. A plain copy is made before and after each.
pub(crate) fn get(scratch: &Path, bytes: u64) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(2);
    let source = scratch.join("source");
    let saved = scratch.join("saved");
    let launch = |host: usize, name: &str| lan.host(host).chat("user").data_dir(scratch.join(name));
    let sender = launch(0, "sender").room("general").start();
    share(std::slice::from_ref(&sender), &source, bytes)?;

    let mut before = plain_copy(&lan, &source, &saved)?;
    for name in ["attached", "on its own"] {
        let daemon =
            if name == "attached" { Some(launch(1, name).room("general").options(["daemon"]).start()) } else { None };
        if daemon.is_some() {
            let chat = launch(1, name).room("general").start();
            let start = Instant::now();
            while chat.ask("/files", "files")["files"][0].is_null() {
                ensure!(start.elapsed() < PATIENCE, "the daemon does not learn of the file");
                sleep(PAUSE);
            }
        }
        let mut get = launch(1, name).plain().options(["get", "general", "source", "-o"]).options([&saved]).command();
        let start = Instant::now();
        let status = get.stdout(Stdio::null()).stderr(Stdio::null()).status()?;
        let took = start.elapsed();
        ensure!(status.success() && saved.metadata()?.len() == bytes, "get: {status}");
        drop(daemon);
        fs::remove_file(&saved)?;
        fs::remove_dir_all(scratch.join(name))?;
        let after = plain_copy(&lan, &source, &saved)?;
        let ratio = took.div_duration_f64((before + after) / 2);
        println!("  {name}: {took:.2?}, {ratio:.1} times a plain copy ({before:.2?} before, {after:.2?} after)");
        before = after;
    }
    Ok(())
}

fn start(lan: &Lan, scratch: &Path, hosts: usize) -> Vec<Chat> {
    let start = |host: usize| {
        let launch =
            lan.host(host).chat("user").data_dir(scratch.join(host.to_string())).options(["--file-quota", "1T"]);
        launch.options(["--download-dir".as_ref(), scratch.join(format!("{host}/saved")).as_os_str()]).start()
    };
    let chats: Vec<Chat> = (0..hosts).map(start).collect();
    for chat in &chats {
        chat.wait_peers(hosts - 1);
    }
    chats
}

/// Lets the first chat share a new file, and waits until all know of it. Returns how long sharing took.
pub(crate) fn share(chats: &[Chat], path: &Path, bytes: u64) -> Result<Duration> {
    let mut file = File::create(path)?;
    let sender = chats.first().context("no hosts")?;
    io::copy(&mut io::repeat(7).take(bytes), &mut io::BufWriter::with_capacity(1 << 20, &mut file))?;
    file.sync_all()?;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let start = Instant::now();
    sender.send(&format!("/share {}", path.display()));
    let took = wait(sender, "shared", &name, start);
    for chat in chats {
        wait(chat, "file", &name, start);
    }
    Ok(took)
}

/// Waits for an event or a state of a file. Returns the time since `start`.
pub(crate) fn wait(chat: &Chat, what: &str, name: &str, start: Instant) -> Duration {
    chat.wait_for(what, PATIENCE, |event| (is(event, what) || event["state"] == what) && event["name"] == name);
    start.elapsed()
}

pub(crate) fn latency(from: &Chat, to: &Chat, text: &str) -> Duration {
    let start = Instant::now();
    from.say(text);
    to.wait_text(text);
    start.elapsed()
}

fn cpu_of(chats: &[Chat]) -> Duration {
    chats.iter().map(|chat| gauge::cpu(chat.pid())).sum()
}

/// Copies a file from the first host to the second. Returns when `scp` had ended, and when the copy was on disk.
fn scp(lan: &Lan, scratch: &Path, source: &Path) -> Result<(Duration, Duration)> {
    let key = scratch.join("key");
    let address = lan.address(0);
    ensure!(Command::new("ssh-keygen").args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(&key).status()?.success());
    fs::create_dir_all("/run/sshd")?;
    let key = key.display();
    let mut server = Command::new("/usr/sbin/sshd");
    let mut client = Command::new("scp");
    server.args(["-D", "-f", "/dev/null", "-oStrictModes=no", "-oPidFile=none", "-oSubsystem=sftp internal-sftp"]);
    server.args([
        format!("-oListenAddress={address}"),
        format!("-oHostKey={key}"),
        format!("-oAuthorizedKeysFile={key}.pub"),
    ]);
    client.args([
        "-q",
        "-F",
        "/dev/null",
        "-oStrictHostKeyChecking=no",
        "-oUserKnownHostsFile=/dev/null",
        "-oBatchMode=yes",
    ]);
    client.args([format!("-i{key}"), format!("{address}:{}", source.display())]).arg(scratch.join("copy"));
    let mut server = lan.on(0, || server.stderr(Stdio::null()).spawn()).context("Debian's openssh-server is needed")?;
    let is_up = wait_for_sshd(lan, &address);

    let start = Instant::now();
    let status = lan.on(1, || client.status());
    let copied = start.elapsed();
    server.kill()?;
    server.wait()?;
    ensure!(is_up && status?.success(), "scp has failed");
    File::open(scratch.join("copy"))?.sync_all()?;
    Ok((copied, start.elapsed()))
}

/// Returns whether the second host can connect to the SSH server in time.
fn wait_for_sshd(lan: &Lan, address: &str) -> bool {
    const SSH_PORT: u16 = 22;
    const ATTEMPTS: usize = 200;
    for _ in 0..ATTEMPTS {
        let connection = lan.on(1, || TcpStream::connect((address, SSH_PORT)));
        if connection.is_ok() {
            return true;
        }
        sleep(PAUSE);
    }
    false
}

/// Returns how long it takes until the second host has the file on disk.
fn plain_copy(lan: &Lan, source: &Path, target: &Path) -> Result<Duration> {
    let listener = lan.on(0, || TcpListener::bind((&*lan.address(0), 0)))?;
    let address = listener.local_addr()?;
    let mut stream = lan.on(1, || TcpStream::connect(address))?;
    // Sync the folder, so that earlier deletions do not reach the disk during the measurement.
    File::open(target.with_file_name("."))?.sync_all()?;
    let start = Instant::now();
    thread::scope(|scope| {
        let sending = scope.spawn(|| io::copy(&mut File::open(source)?, &mut listener.accept()?.0));
        let mut file = File::create(target)?;
        let mut buffer = vec![0; BUFFER];
        while let length @ 1.. = stream.read(&mut buffer)? {
            file.write_all(&buffer[..length])?;
        }
        file.sync_all()?;
        sending.join().ok().context("the sender has crashed")?.map_err(Error::from)
    })?;
    let took = start.elapsed();
    fs::remove_file(target)?;
    Ok(took)
}
