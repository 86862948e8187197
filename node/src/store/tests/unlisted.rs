//! The members of unlisted rooms, when old messages are missing.

use distchat_crdt::{
    kind,
    private::Invitation,
    team::{Roster, TeamId},
};

use super::*;
use crate::model::{
    kinds::{ADDED, TITLE},
    team::{GROUP_LABEL, added},
};

#[tokio::test]
async fn group_lacks_members_until_an_invitation_names_them() {
    let store = Store::open(None).unwrap();
    let team = TeamId([2; 32]);
    let group = team.unlisted_room(&name(GROUP_LABEL), None, &[3; 14]).unwrap();
    let room = store.room(&group).await.unwrap();
    save(&store, room, vec![message(1, 0, 10, kind::TEXT, b"lunch?")]).await.unwrap();
    let read = || store.unlisted_facts(vec![group.clone()], Roster::empty(team), Timestamp::MAX);
    assert!(read().await.unwrap()[0].lacks_members);

    let invited = (0..4).map(|author| keypair(author).author()).collect();
    let invitation = Invitation { room: group.clone(), replaces: [0; 32], invited };
    let conversation = store.room(&name("x")).await.unwrap();
    store.sql("UPDATE room SET name = 'dm~x' WHERE name = 'x'").await;
    save(&store, conversation, vec![message(1, 0, 10, kind::INVITATION, &invitation.body())]).await.unwrap();
    let facts = read().await.unwrap().remove(0);
    assert_eq!((facts.lacks_members, facts.people.len()), (false, 4));
}

#[tokio::test]
async fn old_additions_and_last_title_are_deposited_again() {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let addition = message(0, 0, 10, ADDED, &added::body(&[keypair(1).author()]));
    let title = message(0, 2, 30, TITLE, b"Merger");
    let foreign = message(1, 0, 40, ADDED, &added::body(&[keypair(2).author()]));
    let expected = [addition.key(), title.key(), foreign.key()];
    save(&store, room, vec![addition, message(0, 1, 20, TITLE, b"Deal"), title]).await.unwrap();
    save(&store, room, vec![foreign]).await.unwrap();
    store.sql("INSERT INTO mailbox SELECT no, 1, 0, 0 FROM room").await;

    assert!(store.renew_nick(room).await.unwrap());
    let settings = store.settings(room, Timestamp::MAX).await.unwrap();
    store.deposit_again(room, settings).await.unwrap();
    store.deposit_again(room, vec![expected[2]]).await.unwrap();
    let waiting = store.outbox(room, Stage::Waiting..=Stage::Waiting, 9).await.unwrap();
    assert_eq!(waiting.iter().map(|letter| letter.key).collect::<Vec<_>>(), expected);
}
