//! A team's greetings, parcels, claims, invitations and room names. The target `line` reaches `/team`.

#[path = "../../../../node/src/model/team/error.rs"]
mod error;
#[path = "../../../../node/src/model/team/greeting.rs"]
mod greeting;

use std::{collections::BTreeSet, sync::LazyLock};

use distchat_client::features::private::secret;
use distchat_client::features::private::via::invitation::to_team;
use distchat_crdt::{
    AuthorId, Keypair, RoomName, Signer, private,
    team::{Invitation, TeamId, open_claim, open_parcel, seal_claim},
};

use self::{error::JoinRefusal, greeting::Greeting};
use crate::codec::{decode, encode};
use distchat_node::Code;

// `error` needs these only for its texts.
const GROUP_LABEL: &str = "";
const MAX_MEMBERS: usize = 0;
const MAX_ROOMS: usize = 0;
const MAX_TEAMS: usize = 0;
const MAX_TITLE_CHARS: usize = 0;
const MAX_UNLISTED: usize = 0;
const MIN_ALIAS_DIGITS: usize = 6;

static TEAM: LazyLock<TeamId> = LazyLock::new(|| super::roster::founded().id());
static INVITATION: LazyLock<AuthorId> =
    LazyLock::new(|| Invitation { label: "acme".into(), team: *TEAM, secret: [8; 15], relay: None }.key());
static AUTHORS: LazyLock<[AuthorId; 2]> = LazyLock::new(|| [1, 2].map(|seed| Keypair::from_seed([seed; 32]).author()));

/// Whatever is read means the same when it is written again, and only the parcel and claim of PROTOCOL.md open.
pub(super) fn run(bytes: &[u8]) {
    rewritten_greeting(bytes);
    let [writer, reader] = *AUTHORS;
    assert!(open_parcel(*TEAM, &[2; 32], reader, bytes).is_none_or(|opened| opened == (writer, b"hello".to_vec())));
    check_claims(bytes, reader);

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

fn check_claims(bytes: &[u8], newcomer: AuthorId) {
    let invitations = BTreeSet::from([*INVITATION]);
    assert!(open_claim(*TEAM, &invitations, bytes).is_none_or(|opened| opened == (newcomer, b"hello".to_vec())));
    if let Some(item) = seal_claim(*TEAM, &Keypair::from_seed([2; 32]), *INVITATION, bytes) {
        assert_eq!(open_claim(*TEAM, &invitations, &item), Some((newcomer, bytes.to_vec())));
    }
}

/// Reads a team's greeting, and returns it as a node writes it.
pub fn rewritten_greeting(bytes: &[u8]) -> Option<Vec<u8>> {
    let greeting = decode::<Greeting>(bytes).ok()?;
    let again = encode(&greeting).expect("what came in can go out").split_off(4);
    assert_eq!(decode::<Greeting>(&again[..]).expect("an own greeting"), greeting);
    Some(again)
}
