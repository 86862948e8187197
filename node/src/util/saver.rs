//! Keeps a small value in a CBOR file: changes take effect at once, and are written in the background.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Serialize, de::DeserializeOwned};
use tokio::{sync::watch, task::spawn_blocking};
use tokio_util::sync::CancellationToken;

use super::durable;

/// Reads such a file, if it exists. This blocks.
pub(crate) fn load<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, String> {
    match fs::read(path) {
        Ok(bytes) => ciborium::from_reader(&*bytes).map(Some).map_err(|error| error.to_string()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error.to_string()),
    }
}

/// Writes the changes of a value to its file.
#[derive(Debug)]
pub(crate) struct Saver<T> {
    pub(crate) path: PathBuf,
    pub(crate) changes: watch::Receiver<T>,
}

impl<T: Serialize> Saver<T> {
    /// Runs until `stop`, and passes each failure to `warn`, as the path and the error.
    pub(crate) async fn run(mut self, stop: CancellationToken, warn: impl Fn(String)) {
        loop {
            tokio::select! {
                biased;
                Ok(()) = self.changes.changed() => {}
                () = stop.cancelled() => return,
            }
            if let Err(error) = self.write().await {
                warn(format!("{}: {error}", self.path.display()));
            }
        }
    }

    async fn write(&mut self) -> io::Result<()> {
        let (path, mut bytes) = (self.path.clone(), Vec::new());
        ciborium::into_writer(&*self.changes.borrow_and_update(), &mut bytes).map_err(io::Error::other)?;
        spawn_blocking(move || durable::write(&path, &bytes)).await?
    }
}
