//! The file with a relay's key and address.

use std::{
    fs::{File, OpenOptions, TryLockError},
    path::Path,
};

use distchat_crdt::{
    Keypair, Signer,
    relay::{RelayAddress, Token},
};
use serde::{Deserialize, Serialize};

use super::RelayError;
use crate::{
    model::secret::Secret,
    util::{
        private::{self, Refused},
        saved,
    },
};

const FILE: &str = "relay.cbor";

/// A relay's secret key and its address. The functions that take a directory do blocking I/O.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Identity {
    pub(super) seed: Secret<[u8; 32]>,
    pub(super) address: RelayAddress,
}

impl Identity {
    fn new(seed: [u8; 32], token: Token, host: &str, port: u16) -> Result<Self, RelayError> {
        let address = RelayAddress::new(host, port, Keypair::from_seed(seed).author().0, token);
        let address = address.ok_or_else(|| RelayError::Public(format!("nobody can dial `{host}`")))?;
        Ok(Self { seed: seed.into(), address })
    }

    /// Returns the identity for this host and port. It keeps the key and the token of a `known` one.
    pub(super) fn at(known: Option<Self>, host: &str, port: u16) -> Result<Self, RelayError> {
        match known {
            Some(known) => Self::new(*known.seed.expose(), known.address.token(), host, port),
            None => Self::new(rand::random(), Token(rand::random()), host, port),
        }
    }

    pub(super) fn with_new_token(&self) -> Result<Self, RelayError> {
        Self::new(*self.seed.expose(), Token(rand::random()), self.address.host(), self.address.port())
    }

    pub(super) fn load(directory: &Path) -> Result<Option<Self>, RelayError> {
        let path = directory.join(FILE);
        let known: Option<Self> = saved::read(&path).map_err(|error| RelayError::storage(&path, error))?;
        let Some(known) = known else { return Ok(None) };
        let public_key = Keypair::from_seed(*known.seed.expose()).author().0;
        if public_key != known.address.key() {
            return Err(RelayError::storage(&path, "it is damaged"));
        }
        Ok(Some(known))
    }

    pub(super) fn existing(directory: &Path) -> Result<Self, RelayError> {
        Self::load(directory)?.ok_or_else(|| RelayError::Missing(directory.to_owned()))
    }

    pub(super) fn save(&self, directory: &Path) -> Result<(), RelayError> {
        // This refuses another user's directory. A file that root wrote there would be unreadable for that user's relay.
        ensure_private_directory(directory)?;
        if Self::load(directory)?.is_some_and(|saved| saved.address == self.address) {
            return Ok(());
        }
        let path = directory.join(FILE);
        saved::write(&path, self).map_err(|error| RelayError::storage(&path, error))
    }
}

/// Makes sure that the directory exists, and is this user's alone.
fn ensure_private_directory(directory: &Path) -> Result<(), RelayError> {
    let warnings = private::directory(directory).map_err(|refused| match refused {
        Refused::Unsafe(problem) => RelayError::storage(&problem.path, problem.why),
        Refused::Io(path, error) => RelayError::storage(&path, error),
    })?;
    for warning in &warnings {
        tracing::warn!("{warning}");
    }
    Ok(())
}

/// Keeps other relays out of the directory until the returned file is closed.
pub(super) fn lock(directory: &Path) -> Result<File, RelayError> {
    ensure_private_directory(directory)?;
    let path = directory.join("relay.lock");
    let file = private::open(OpenOptions::new().write(true).create(true).truncate(false), &path);
    let file = file.map_err(|error| RelayError::storage(&path, error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(RelayError::InUse(directory.to_owned())),
        Err(TryLockError::Error(error)) => Err(RelayError::storage(&path, error)),
    }
}
