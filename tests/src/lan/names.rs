//! Host names on a [`Lan`].

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::Lan;

/// Returns the directory whose files `ip netns exec` puts in place of those in `/etc`.
pub(super) fn directory(namespace: &str) -> PathBuf {
    Path::new("/etc/netns").join(namespace)
}

impl Lan {
    /// Sets all that a host's resolver knows, as lines of a `hosts` file. Call it once before programs start there. They
    /// see later changes, too.
    pub fn names(&self, host: usize, lines: &str) {
        let directory = directory(&self.name(host));
        fs::create_dir_all(&directory).expect("root can write there");
        for (file, content) in [("hosts", lines), ("nsswitch.conf", "hosts: files")] {
            fs::write(directory.join(file), format!("{content}\n")).expect("root can write there");
        }
    }
}
