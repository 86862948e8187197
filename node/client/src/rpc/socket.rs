//! The Unix socket of a profile's node.
//!
//! It is the file `socket` in the profile's directory. A node holds that directory's lock before it listens, so any
//! socket file that it finds there was left by a dead node.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use tokio::net::UnixListener;

/// A connection.
pub(super) type Stream = tokio::net::UnixStream;

const FILE_NAME: &str = "socket";
const ROOT_UID: u32 = 0;
/// The longest path that is sure to fit into a socket address, which holds 107 bytes on Linux and somewhat fewer
/// elsewhere.
const MAX_PATH: usize = 100;

/// A listening socket. Dropping it removes the file.
#[derive(Debug)]
pub(super) struct Socket {
    listener: UnixListener,
    path: PathBuf,
}

impl Socket {
    /// Listens in `directory`, for this user only. Blocks briefly; needs a tokio runtime.
    pub(super) fn listen(directory: &Path) -> io::Result<Self> {
        let path = directory.join(FILE_NAME);
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let listener = with_socket_path(directory, |short_path| UnixListener::bind(short_path))?;
        // The directory is private, so nobody else could connect before this call.
        fs::set_permissions(&path, Permissions::from_mode(0o600))?;
        Ok(Self { listener, path })
    }

    /// Waits for a connection from this user, or from root, who could do anything anyway.
    pub(super) async fn accept(&self) -> io::Result<Stream> {
        loop {
            let (stream, _) = self.listener.accept().await?;
            let own = rustix::process::geteuid().as_raw();
            if stream.peer_cred().is_ok_and(|peer| peer.uid() == own || peer.uid() == ROOT_UID) {
                return Ok(stream);
            }
            tracing::warn!("refused a connection from another user's program");
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        // If this fails, the next program finds out that the socket is dead.
        let _ = fs::remove_file(&self.path);
    }
}

/// Whether the node at the other end runs as this user or as root: another user's node would see everything that is said
/// here. Root may use the node of the directory's owner.
fn is_trusted(stream: &Stream, directory: &Path) -> bool {
    let own = rustix::process::geteuid();
    let owner = fs::metadata(directory).map(|metadata| metadata.uid());
    let Ok(node) = stream.peer_cred().map(|peer| peer.uid()) else { return false };
    node == own.as_raw() || node == ROOT_UID || (own.is_root() && owner.is_ok_and(|owner| owner == node))
}

/// Connects to the node that uses `directory`. Returns `None` if there is none.
pub(super) async fn connect(directory: &Path) -> io::Result<Option<Stream>> {
    let place = directory.to_owned();
    let connected = tokio::task::spawn_blocking(move || {
        with_socket_path(&place, |short_path| std::os::unix::net::UnixStream::connect(short_path))
    });
    match connected.await? {
        Ok(stream) => {
            stream.set_nonblocking(true)?;
            let stream = Stream::from_std(stream)?;
            if is_trusted(&stream, directory) {
                return Ok(Some(stream));
            }
            Err(io::Error::new(io::ErrorKind::PermissionDenied, "it belongs to another user"))
        }
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Calls `with` with the socket's path, or with a shorter path to it if that one is too long.
fn with_socket_path<T>(directory: &Path, with: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let path = directory.join(FILE_NAME);
    if path.as_os_str().len() <= MAX_PATH {
        return with(&path);
    }
    if !cfg!(target_os = "linux") {
        return through_link(directory, with);
    }
    // On Linux, an open directory has a short path under `/proc`. It must stay open until the call is done.
    let held = File::open(directory)?;
    let number = std::os::fd::AsRawFd::as_raw_fd(&held);
    with(&Path::new("/proc/self/fd").join(number.to_string()).join(FILE_NAME))
}

/// Calls `with` with a short path that leads to the socket through a temporary link, for systems without `/proc`.
fn through_link<T>(directory: &Path, with: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
    let target = std::path::absolute(directory)?;
    // Not `TMPDIR`, which may be too long itself.
    let private = PathBuf::from(format!("/tmp/distchat-{:016x}", rand::random::<u64>()));
    fs::DirBuilder::new().mode(0o700).create(&private)?;
    let link = private.join("profile");
    let result = symlink(target, &link).and_then(|()| with(&link.join(FILE_NAME)));
    // If this fails, the system's cleanup of `/tmp` removes them.
    let _ = fs::remove_file(&link);
    let _ = fs::remove_dir(&private);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_path_is_reached_through_a_link_that_is_removed() {
        use std::os::unix::net::{UnixListener, UnixStream};
        let top = tempfile::tempdir().unwrap();
        let directory = top.path().join("d".repeat(200));
        fs::create_dir(&directory).unwrap();
        let connect = || through_link(&directory, |short_path| UnixStream::connect(short_path));
        assert_eq!(connect().unwrap_err().kind(), io::ErrorKind::NotFound);
        let (listener, short_path) =
            through_link(&directory, |short_path| Ok((UnixListener::bind(short_path)?, short_path.to_owned())))
                .unwrap();
        assert!(directory.join(FILE_NAME).exists());
        assert!(!short_path.ancestors().nth(2).unwrap().exists());
        assert!(connect().is_ok() && listener.accept().is_ok());
    }

    #[tokio::test]
    async fn socket_works_below_a_long_path_and_is_private() {
        let top = tempfile::tempdir().unwrap();
        for length in [1, 200] {
            let directory = top.path().join("d".repeat(length));
            assert!(connect(&directory).await.unwrap().is_none(), "no directory");
            fs::create_dir(&directory).unwrap();
            assert!(connect(&directory).await.unwrap().is_none(), "no socket");
            let socket = Socket::listen(&directory).unwrap();
            assert_eq!(fs::metadata(&socket.path).unwrap().permissions().mode() & 0o777, 0o600);
            let (connected, accepted) = tokio::join!(connect(&directory), socket.accept());
            assert!(connected.unwrap().is_some() && accepted.is_ok());

            // A socket file left behind by a dead node does not prevent listening.
            let path = socket.path.clone();
            std::mem::forget(socket);
            let again = Socket::listen(&directory).unwrap();
            drop(again);
            assert!(!path.exists());
        }
    }
}
