//! A team's greetings, parcels, invitations and room names. The target `line` reaches `/team`.

#[path = "../../../../node/src/model/team/error.rs"]
mod error;
#[path = "../../../../node/src/model/team/greeting.rs"]
mod greeting;

use std::sync::LazyLock;

use distchat_client::private::secret;
use distchat_client::private::via::invitation::to_team;
use distchat_crdt::{
    AuthorId, Keypair, RoomName, Signer, private,
    team::{Invitation, TeamId, open_parcel},
};

use self::{error::JoinRefusal, greeting::Greeting};
use crate::codec::{decode, encode};

// `error` needs these only for its texts.
const GROUP_LABEL: &str = "";
const MAX_MEMBERS: usize = 0;
const MAX_ROOMS: usize = 0;
const MAX_TEAMS: usize = 0;
const MAX_TITLE_CHARS: usize = 0;
const MAX_UNLISTED: usize = 0;

static TEAM: LazyLock<TeamId> = LazyLock::new(|| super::roster::founded().id());
static AUTHORS: LazyLock<[AuthorId; 2]> = LazyLock::new(|| [1, 2].map(|seed| Keypair::from_seed([seed; 32]).author()));

/// Whatever is read means the same when it is written again, and only the parcel of PROTOCOL.md opens.
pub(super) fn run(bytes: &[u8]) {
    rewritten_greeting(bytes);
    let [writer, reader] = *AUTHORS;
    assert!(open_parcel(*TEAM, &[2; 32], reader, bytes).is_none_or(|opened| opened == (writer, b"hello".to_vec())));

    let text = String::from_utf8_lossy(bytes);
    for invitation in [Invitation::read(&text), to_team(&text).ok().flatten()].into_iter().flatten() {
        let printed = invitation.expose();
        assert_ne!(secret::hide(&printed), printed, "errors do not show it");
        assert_eq!(Invitation::read(&printed), Some(invitation));
    }
    if let Ok(name) = RoomName::parse_local(&text) {
        assert_eq!(RoomName::parse_local(name.as_str()).as_ref(), Ok(&name), "a name is its own normal form");
        if name.team_id().is_some() {
            assert!(name.is_secret() && name.team().is_none() && name.to_string() != name.as_str());
            assert_eq!(private::read_name(name.as_str()), None, "it is no invitation");
        }
    }
}

/// Reads a team's greeting, and returns it as a node writes it.
pub fn rewritten_greeting(bytes: &[u8]) -> Option<Vec<u8>> {
    let greeting = decode::<Greeting>(bytes).ok()?;
    let again = encode(&greeting).expect("what came in can go out").split_off(4);
    assert_eq!(decode::<Greeting>(&again[..]).expect("an own greeting"), greeting);
    Some(again)
}
