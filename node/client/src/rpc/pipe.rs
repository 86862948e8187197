//! The named pipe of a profile's node, which takes the place of the Unix socket on Windows.
//!
//! All users share one namespace of pipes. So the name is random, and stands in the file `socket` in the profile's
//! directory. The pipe's access list admits only its user, and a client checks who serves it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use interprocess::local_socket::tokio::{Listener, prelude::*};
use interprocess::local_socket::{GenericFilePath, ListenerOptions};
use interprocess::os::windows::local_socket::ListenerOptionsExt;
use interprocess::os::windows::security_descriptor::SecurityDescriptor;
use widestring::U16CString;
use winsafe::{HPROCESS, TokenInfo, co};

/// A connection.
pub(super) type Stream = interprocess::local_socket::tokio::Stream;

const FILE_NAME: &str = "socket";
const PIPE_PREFIX: &str = r"\\.\pipe\distchat-";

/// A listening pipe. Dropping it removes the file with its name.
#[derive(Debug)]
pub(super) struct Socket {
    listener: Listener,
    path: PathBuf,
}

impl Socket {
    /// Listens for this user's programs on this machine. Blocks briefly; needs a tokio runtime.
    pub(super) fn listen(directory: &Path) -> io::Result<Self> {
        let pipe = format!("{PIPE_PREFIX}{:032x}", rand::random::<u128>());
        // The default access list lets everybody read. This one, in SDDL, gives access to the user alone.
        let access = U16CString::from_str_truncate(format!("D:P(A;;GA;;;{})", user_of(std::process::id())?));
        let listener = ListenerOptions::new()
            .name(pipe.as_str().to_fs_name::<GenericFilePath>()?)
            .security_descriptor(SecurityDescriptor::deserialize(&access)?)
            .create_tokio()?;
        let path = directory.join(FILE_NAME);
        fs::write(&path, pipe)?;
        Ok(Self { listener, path })
    }

    /// Waits for a connection.
    pub(super) async fn accept(&self) -> io::Result<Stream> {
        self.listener.accept().await
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        // If this fails, the next program finds out that the pipe is gone.
        let _ = fs::remove_file(&self.path);
    }
}

/// Connects to the node that uses `directory`. Returns `None` if there is none.
pub(super) async fn connect(directory: &Path) -> io::Result<Option<Stream>> {
    let stream = match open(directory.join(FILE_NAME)).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other?,
    };
    // After a crash the name is free for anybody to take.
    let node = stream.peer_creds()?.pid().ok_or(io::ErrorKind::Unsupported)?;
    if user_of(node)? != user_of(std::process::id())? {
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, "it belongs to another user"));
    }
    Ok(Some(stream))
}

/// Opens the pipe that this file names.
async fn open(file: PathBuf) -> io::Result<Stream> {
    let pipe = tokio::task::spawn_blocking(move || fs::read_to_string(file)).await??;
    // The file is empty for a moment while a node starts.
    if !pipe.starts_with(PIPE_PREFIX) {
        return Err(io::ErrorKind::NotFound.into());
    }
    Stream::connect(pipe.to_fs_name::<GenericFilePath>()?).await
}

/// Returns the security identifier of the user who runs a process.
fn user_of(pid: u32) -> io::Result<String> {
    let user = || {
        let process = HPROCESS::OpenProcess(co::PROCESS::QUERY_LIMITED_INFORMATION, false, pid)?;
        let token = process.OpenProcessToken(co::TOKEN::QUERY)?;
        match token.GetTokenInformation(co::TOKEN_INFORMATION_CLASS::User)? {
            TokenInfo::User(user) => winsafe::ConvertSidToStringSid(user.User.Sid().ok_or(co::ERROR::INVALID_SID)?),
            _ => Err(co::ERROR::INVALID_DATA),
        }
    };
    user().map_err(|error| io::Error::other(format!("cannot tell who runs process {pid}: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn pipe_is_found_only_while_it_listens() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = temporary.path();
        assert!(connect(directory).await.unwrap().is_none());
        for stale in [String::new(), format!("{PIPE_PREFIX}0")] {
            fs::write(directory.join(FILE_NAME), stale).unwrap();
            assert!(connect(directory).await.unwrap().is_none());
        }
        let socket = Socket::listen(directory).unwrap();
        let (connected, accepted) = tokio::join!(connect(directory), socket.accept());
        assert!(connected.unwrap().is_some() && accepted.is_ok());
        drop(socket);
        assert!(connect(directory).await.unwrap().is_none());
    }
}
