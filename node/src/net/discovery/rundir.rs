//! The run directory, where nodes of one user on one machine find each other without a network.
//!
//! Each node keeps two files there, named after its peer id: `.addr` contains its addresses, one a line, and `.lock` is held
//! locked while the node lives. The system releases the lock however the node ends. So a node whose lock is free is dead,
//! and whoever gets the lock removes both files. Only `.addr` files are ever rewritten, always by renaming a complete file.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Read, Write},
    path::{Path, PathBuf},
    time::{Duration, Instant, SystemTime},
};

use libp2p::{Multiaddr, PeerId};
use tokio::{
    sync::{mpsc, watch},
    task,
    time::sleep,
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use crate::util::sorted_map::SortedMap;
use crate::util::{poller::Poller, private};

/// How long to wait after the directory was unusable. Somebody may repair it, or its disk.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// How often unchanged neighbours are reported again, because the dialler forgets peers of which it hears nothing.
const REPORT_INTERVAL: Duration = Duration::from_secs(30);
/// How many other nodes are listed.
const MAX_NEIGHBOURS: usize = 256;
/// How many files are looked at. A node has two, and may have a draft of each.
const MAX_FILES: usize = 4 * MAX_NEIGHBOURS;
/// How many bytes of a file are read, and how many of its addresses are used.
const MAX_FILE_LEN: u64 = 8192;
const MAX_ADDRESSES: usize = 32;
/// The age at which an unfinished file is considered abandoned.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);
/// After how many panics the task is given up, and the pause after each.
const MAX_CRASHES: usize = 5;
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// The other nodes on this machine, with their addresses.
pub(crate) type Neighbours = SortedMap<PeerId, Vec<Multiaddr>>;

/// What the run directory's task reports.
#[derive(Debug)]
pub(crate) enum RunDirEvent {
    /// The nodes that are alive.
    Neighbours(Neighbours),
    /// The directory cannot be used. The node does without it until it can.
    Unusable(String),
}

/// Maintains this node's files and reports the other nodes until cancelled. After a panic, the work is restarted.
pub(crate) async fn run(
    dir: PathBuf,
    me: PeerId,
    listening: watch::Receiver<Vec<Multiaddr>>,
    events: mpsc::Sender<RunDirEvent>,
    poller: Poller,
    shutdown: CancellationToken,
) {
    for _ in 0..MAX_CRASHES {
        let watcher = tokio::spawn(watch_dir(
            dir.clone(),
            me,
            listening.clone(),
            events.clone(),
            poller.clone(),
            shutdown.clone(),
        ));
        match watcher.await {
            Ok(()) => return,
            Err(error) => warn!(%error, "the run directory's task crashed"),
        }
        sleep(RESTART_PAUSE).await;
    }
    let why = "the run directory's task crashed too often: profiles on this computer may not find each other";
    // This fails if the network task has ended, which does not need neighbours any more.
    let _ = events.send(RunDirEvent::Unusable(why.to_owned())).await;
}

async fn watch_dir(
    dir: PathBuf,
    me: PeerId,
    mut listening: watch::Receiver<Vec<Multiaddr>>,
    events: mpsc::Sender<RunDirEvent>,
    poller: Poller,
    shutdown: CancellationToken,
) {
    let mut files = RunFiles::new(dir, me);
    let mut last_report: Option<(Neighbours, Instant)> = None;
    // Why the directory cannot be used.
    let mut unusable: Option<String> = None;
    loop {
        // The first scan does not wait.
        let due = async {
            if unusable.is_some() {
                sleep(RETRY_PAUSE).await;
            } else if let Some((known, at)) = &last_report {
                poller.until(files.change_check(known.clone(), *at + REPORT_INTERVAL)).await;
            }
        };
        tokio::select! {
            () = shutdown.cancelled() => break,
            () = due => {}
            changed = listening.changed() => if changed.is_err() { break },
        }
        let addresses = listening.borrow_and_update().clone();
        let scan = task::spawn_blocking(move || {
            let result = files.ensure_written(&addresses).and_then(|()| Ok(files.scan_others()?));
            (files, result)
        });
        let (returned_files, result) = match scan.await {
            Ok(scan) => scan,
            // Pass on the panic, so that the caller restarts this task.
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down.
            Err(_) => return,
        };
        files = returned_files;
        let news = match result {
            Ok(neighbours) => {
                if unusable.take().is_some() {
                    debug!("the run directory can be used again");
                }
                let is_reported = last_report
                    .as_ref()
                    .is_some_and(|(known, at)| *known == neighbours && at.elapsed() < REPORT_INTERVAL);
                if is_reported {
                    continue;
                }
                last_report = Some((neighbours.clone(), Instant::now()));
                RunDirEvent::Neighbours(neighbours)
            }
            Err(Unusable(why)) => {
                // This node's file may be damaged or gone, so it must be written again.
                files.written.clear();
                if unusable.as_ref() == Some(&why) {
                    continue;
                }
                unusable = Some(why.clone());
                RunDirEvent::Unusable(why)
            }
        };
        tokio::select! {
            () = shutdown.cancelled() => break,
            sent = events.send(news) => if sent.is_err() { break },
        }
    }
    // Files that could not be removed belong to a dead node, so the next node that looks removes them.
    let _ = task::spawn_blocking(move || files.remove()).await;
}

/// Why the directory cannot be used.
#[derive(Debug)]
struct Unusable(String);

impl From<io::Error> for Unusable {
    fn from(error: io::Error) -> Self {
        Self(error.to_string())
    }
}

/// Returns the nodes that are alive, for a program that is not a node. A missing directory counts as empty. Blocks.
///
/// # Errors
/// Why the directory cannot be used, and what to do about it.
pub(crate) fn neighbours(dir: &Path) -> Result<Neighbours, String> {
    let list = || {
        if matches!(fs::symlink_metadata(dir), Err(error) if error.kind() == io::ErrorKind::NotFound) {
            return Ok(Neighbours::new());
        }
        // The owner of `/proc/self` is the user of this process.
        #[cfg(target_os = "linux")]
        check_own_dir(dir, &fs::metadata("/proc/self")?)?;
        // No node has this id, so all of them are "others".
        let nobody = PeerId::random();
        Ok(RunFiles::new(dir.to_owned(), nobody).scan_others()?)
    };
    list().map_err(|Unusable(why)| why)
}

/// This node's files. All methods may block.
struct RunFiles {
    dir: PathBuf,
    me: PeerId,
    lock: Option<File>,
    written: Vec<Multiaddr>,
}

impl RunFiles {
    fn new(dir: PathBuf, me: PeerId) -> Self {
        Self { dir, me, lock: None, written: Vec::new() }
    }

    fn path(&self, peer: &PeerId, extension: &str) -> PathBuf {
        self.dir.join(format!("{peer}.{extension}"))
    }

    /// Returns a check for the poller, which yields `Some` when the directory must be scanned: this node's files are
    /// gone, the neighbours have changed, or their report is to be repeated.
    ///
    /// The poller may still run the check after shutdown has removed this node's files. So the check must not create them
    /// again.
    fn change_check(&self, known: Neighbours, repeat_at: Instant) -> impl FnMut() -> Option<()> + Send + use<> {
        let files = Self::new(self.dir.clone(), self.me);
        move || {
            let is_listed = ["lock", "addr"].iter().all(|extension| files.path(&files.me, extension).exists());
            let is_report_due = !known.is_empty() && repeat_at <= Instant::now();
            if is_report_due || !is_listed {
                return Some(());
            }
            match files.scan_others() {
                Ok(others) if others == known => None,
                _ => Some(()),
            }
        }
    }

    /// Makes sure that this node's files exist and contain these addresses.
    fn ensure_written(&mut self, addresses: &[Multiaddr]) -> Result<(), Unusable> {
        let lock = self.path(&self.me, "lock");
        let addr = self.path(&self.me, "addr");
        // The files may have been deleted, for example by a cleanup of /tmp.
        if self.lock.is_none() || !lock.exists() {
            self.claim(&lock).map_err(|Unusable(why)| {
                Unusable(format!(
                    "profiles on this computer cannot find each other through {}: {why}",
                    self.dir.display()
                ))
            })?;
            self.written.clear();
        }
        if self.written == addresses && addr.exists() {
            return Ok(());
        }
        let text: String = addresses.iter().map(|address| format!("{address}\n")).collect();
        let draft = self.path(&self.me, "addr.tmp");
        let written = create_private(&draft).and_then(|mut file| file.write_all(text.as_bytes()));
        if let Err(error) = written.and_then(|()| fs::rename(&draft, &addr)) {
            // An unfinished file is useless. If it cannot be removed now, it is removed later as abandoned.
            let _ = fs::remove_file(&draft);
            return Err(Unusable(format!(
                "other profiles on this computer may not find this one: {} ({error})",
                addr.display()
            )));
        }
        self.written = addresses.to_vec();
        Ok(())
    }

    /// Creates the directory and the lock file. The file is locked before it gets its name, so that nobody finds it unlocked
    /// while this node lives.
    fn claim(&mut self, path: &Path) -> Result<(), Unusable> {
        private::create_dir(&self.dir)?;
        let draft = self.path(&self.me, "lock.tmp");
        let file = create_private(&draft)?;
        if let Err(error) = self.check_and_lock(&file) {
            // If the draft cannot be removed now, it is removed later as abandoned.
            let _ = fs::remove_file(&draft);
            return Err(error);
        }
        fs::rename(&draft, path)?;
        self.lock = Some(file);
        Ok(())
    }

    fn check_and_lock(&self, file: &File) -> Result<(), Unusable> {
        check_own_dir(&self.dir, &file.metadata()?)?;
        file.try_lock().map_err(|error| Unusable(error.to_string()))
    }

    /// Returns the other nodes that are alive, and removes the files of dead ones.
    fn scan_others(&self) -> io::Result<Neighbours> {
        let mut others = Neighbours::new();
        for entry in fs::read_dir(&self.dir)?.take(MAX_FILES).flatten() {
            if others.len() >= MAX_NEIGHBOURS {
                break;
            }
            let path = entry.path();
            match path.extension().and_then(|extension| extension.to_str()) {
                Some("addr") => {}
                Some("tmp") => {
                    remove_if_abandoned(&path);
                    continue;
                }
                _ => continue,
            }
            let name = path.file_stem().and_then(|stem| stem.to_str());
            let Some(peer) = name.and_then(|name| name.parse::<PeerId>().ok()) else { continue };
            if peer == self.me {
                continue;
            }
            match self.is_alive(&peer) {
                Ok(true) => {
                    if let Some(addresses) = read_addresses(&path) {
                        others.insert(peer, addresses);
                    }
                }
                Ok(false) => {
                    debug!(%peer, "removing what a dead node has left");
                    // If this fails, another node has removed them, or the next look tries again.
                    let _ = fs::remove_file(&path);
                    let _ = fs::remove_file(self.path(&peer, "lock"));
                }
                Err(error) => debug!(%peer, %error, "cannot tell whether this node is alive"),
            }
        }
        Ok(others)
    }

    fn is_alive(&self, peer: &PeerId) -> io::Result<bool> {
        let file = match File::open(self.path(peer, "lock")) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            Err(error) => return Err(error),
        };
        match file.try_lock() {
            Ok(()) => Ok(false),
            Err(fs::TryLockError::WouldBlock) => Ok(true),
            Err(fs::TryLockError::Error(error)) => Err(error),
        }
    }

    fn remove(self) {
        if self.lock.is_some() {
            // Files that could not be removed have a free lock, so the next node that looks removes them.
            let _ = fs::remove_file(self.path(&self.me, "addr"));
            let _ = fs::remove_file(self.path(&self.me, "lock"));
        }
    }
}

/// Returns `None` if the file is unreadable or empty, or has a line that is no address.
fn read_addresses(path: &Path) -> Option<Vec<Multiaddr>> {
    let mut text = String::new();
    File::open(path).ok()?.take(MAX_FILE_LEN).read_to_string(&mut text).ok()?;
    let addresses = text.lines().take(MAX_ADDRESSES).map(|line| line.parse().ok()).collect::<Option<Vec<_>>>();
    addresses.filter(|addresses| !addresses.is_empty())
}

fn remove_if_abandoned(path: &Path) {
    let modified = fs::metadata(path).and_then(|metadata| metadata.modified());
    let age = modified.ok().and_then(|modified| SystemTime::now().duration_since(modified).ok());
    if age.is_some_and(|age| age > ABANDONED_AFTER) {
        // Another node may have removed it already, or will.
        let _ = fs::remove_file(path);
    }
}

/// Creates a file that only its owner can access.
fn create_private(path: &Path) -> io::Result<File> {
    private::open(OpenOptions::new().write(true).create(true).truncate(true), path)
}

/// Checks that the directory belongs to this user alone. By writing into it, other users could make a node dial any address,
/// for example if they had created the directory in /tmp first. `own` describes a file of this process, whose owner is this
/// user.
#[cfg(unix)]
fn check_own_dir(dir: &Path, own: &fs::Metadata) -> Result<(), Unusable> {
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    let metadata = fs::symlink_metadata(dir)?;
    if !metadata.is_dir() {
        return Err(Unusable("it is not a directory".to_owned()));
    }
    if metadata.uid() != own.uid() {
        return Err(Unusable("it belongs to another user".to_owned()));
    }
    let writable_by_group_or_others = 0o022;
    if metadata.permissions().mode() & writable_by_group_or_others != 0 {
        return Err(Unusable("others can write to it; fix that with `chmod go-w`".to_owned()));
    }
    Ok(())
}

#[cfg(not(unix))]
fn check_own_dir(dir: &Path, _: &fs::Metadata) -> Result<(), Unusable> {
    if dir.is_dir() { Ok(()) } else { Err(Unusable("it is not a directory".to_owned())) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(dir: &Path) -> RunFiles {
        RunFiles::new(dir.to_owned(), PeerId::random())
    }

    fn addresses(port: u16) -> Vec<Multiaddr> {
        vec![format!("/ip4/127.0.0.1/tcp/{port}").parse().unwrap()]
    }

    #[test]
    fn live_nodes_see_each_other() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("a/run");
        let mut a = files(&dir);
        let mut b = files(&dir);
        a.ensure_written(&addresses(1)).unwrap();
        b.ensure_written(&addresses(2)).unwrap();
        assert_eq!(a.scan_others().unwrap(), Neighbours::from_iter([(b.me, addresses(2))]));
        assert_eq!(b.scan_others().unwrap(), Neighbours::from_iter([(a.me, addresses(1))]));
        b.ensure_written(&addresses(3)).unwrap();
        assert_eq!(a.scan_others().unwrap(), Neighbours::from_iter([(b.me, addresses(3))]));
        b.remove();
        assert_eq!(a.scan_others().unwrap(), Neighbours::new());
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 2, "only a's files are left");
    }

    #[test]
    fn files_of_a_killed_node_are_removed() {
        let temp = tempfile::tempdir().unwrap();
        let mut a = files(temp.path());
        let mut b = files(temp.path());
        a.ensure_written(&addresses(1)).unwrap();
        b.ensure_written(&addresses(2)).unwrap();
        drop(b);
        assert_eq!(a.scan_others().unwrap(), Neighbours::new());
        assert_eq!(fs::read_dir(temp.path()).unwrap().count(), 2);
    }

    #[test]
    fn deleted_files_are_recreated() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("run");
        let mut a = files(&dir);
        let mut b = files(&dir);
        a.ensure_written(&addresses(1)).unwrap();
        fs::remove_dir_all(&dir).unwrap();
        a.ensure_written(&addresses(1)).unwrap();
        b.ensure_written(&addresses(2)).unwrap();
        assert_eq!(b.scan_others().unwrap(), Neighbours::from_iter([(a.me, addresses(1))]));
    }

    #[test]
    fn rubbish_is_skipped() {
        let temp = tempfile::tempdir().unwrap();
        let mut a = files(temp.path());
        let mut b = files(temp.path());
        a.ensure_written(&addresses(1)).unwrap();
        b.ensure_written(&addresses(2)).unwrap();
        fs::write(temp.path().join("readme.addr"), "hello").unwrap();
        fs::write(temp.path().join("x.addr.tmp"), "hello").unwrap();
        fs::write(b.path(&b.me, "addr"), [0xff, 0xfe]).unwrap();
        assert_eq!(a.scan_others().unwrap(), Neighbours::new());
        fs::write(b.path(&b.me, "addr"), "/ip4/127.0.0.1/tcp/1\nnonsense\n").unwrap();
        assert_eq!(a.scan_others().unwrap(), Neighbours::new());
    }

    #[cfg(unix)]
    #[test]
    fn a_directory_of_others_is_not_used() {
        use std::os::unix::fs::{PermissionsExt, symlink};
        let temp = tempfile::tempdir().unwrap();
        let open = temp.path().join("open");
        fs::create_dir(&open).unwrap();
        fs::set_permissions(&open, fs::Permissions::from_mode(0o777)).unwrap();
        assert!(files(&open).ensure_written(&addresses(1)).is_err());
        assert_eq!(fs::read_dir(&open).unwrap().count(), 0);
        let link = temp.path().join("link");
        symlink(temp.path(), &link).unwrap();
        assert!(files(&link).ensure_written(&addresses(1)).is_err());
        let file = temp.path().join("file");
        fs::write(&file, "").unwrap();
        assert!(files(&file).ensure_written(&addresses(1)).is_err());
    }

    #[cfg(not(unix))]
    #[test]
    #[ignore = "skipped: needs Unix"]
    fn a_directory_of_others_is_not_used() {}
}
