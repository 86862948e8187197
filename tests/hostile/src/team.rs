//! Greetings about a team, by a client that has no roster.

use std::io;

use ciborium::{Value, cbor};
use distchat_crdt::{Keypair, Signer, sync::sign_peer, team::TeamId};
use futures::{AsyncReadExt, AsyncWriteExt};

use crate::{Connection, member::framed};

impl Connection {
    /// Asks for a team's whole roster, and then confirms whatever the node says that it enforces. Returns how many entries it got.
    ///
    /// # Errors
    /// If there is no answer.
    pub async fn echo_team(&self, team: TeamId, keys: &Keypair) -> io::Result<usize> {
        let theirs = self.greet(team, keys, Value::Map(Vec::new())).await?;
        let mut echo = Vec::new();
        for name in ["heads", "epoch"] {
            if let Some(value) = field(&theirs, name) {
                echo.push((Value::from(name), value.clone()));
            }
        }
        self.greet(team, keys, Value::Map(echo)).await?;
        Ok(field(&theirs, "entries").and_then(Value::as_array).map_or(0, Vec::len))
    }

    async fn greet(&self, team: TeamId, keys: &Keypair, greeting: Value) -> io::Result<Value> {
        let proof = team.proof(self.me().as_bytes(), self.peer().as_bytes());
        let signature = sign_peer(keys, &self.me());
        let frame =
            cbor!({"team" => proof, "author" => keys.author(), "signature" => signature, "greeting" => greeting});
        let mut stream = self.speaking("/distchat/team/1").await?;
        stream.write_all(&framed(&frame.map_err(io::Error::other)?)).await?;
        stream.close().await?;

        let mut length = [0; 4];
        stream.read_exact(&mut length).await?;
        let mut bytes = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut bytes).await?;
        let answer = ciborium::from_reader(&bytes[..]).map_err(io::Error::other)?;
        Ok(field(&answer, "greeting").cloned().unwrap_or(Value::Null))
    }
}

fn field<'a>(map: &'a Value, name: &str) -> Option<&'a Value> {
    map.as_map()?.iter().find(|(key, _)| key.as_text() == Some(name)).map(|(_, value)| value)
}
