//! Who is typing, and which guests are online.

use distchat_node::{AuthorId, GuestId, Node, Post, Room, RoomName, StateChange, Subscription, Update};
use distchat_tests::PATIENCE;

use super::meet;

async fn start(name: &str) -> Node {
    let listen = vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()];
    let builder = Node::builder().profile(name).memory(true).mdns(false).same_machine(false).listen(listen);
    builder.conversations(true).start().await.unwrap()
}

async fn pair() -> [(Node, Room); 2] {
    let ann = start("ann").await;
    let bob = start("bob").await;
    let name = "general".parse().unwrap();
    let at_ann = ann.open_room(&name).await.unwrap();
    let at_bob = bob.open_room(&name).await.unwrap();
    at_ann.post(&Post::text("hello")).await.unwrap();
    meet((&ann, &at_ann), (&bob, &at_bob)).await;
    [(ann, at_ann), (bob, at_bob)]
}

/// Returns the next update about presence: its room, and each typist with whether they are hidden.
async fn next(updates: &mut Subscription<Update>) -> (RoomName, Vec<(AuthorId, bool)>) {
    loop {
        let update = tokio::time::timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
        if let Update::Presence { room, typing } = update {
            return (room, typing.iter().map(|typist| (typist.author, typist.hidden)).collect());
        }
    }
}

async fn until(updates: &mut Subscription<Update>, typing: &[(AuthorId, bool)]) {
    loop {
        let (_, typists) = next(updates).await;
        if typists == typing {
            return;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn typing_ends_by_itself_is_not_stored_and_follows_the_profile() {
    let [(ann, at_ann), (bob, at_bob)] = pair().await;
    let mut updates = bob.subscribe();
    let stored = at_bob.fingerprint().await.unwrap();
    at_ann.set_typing(true).unwrap();
    until(&mut updates, &[(ann.author(), false)]).await;
    bob.change_state(StateChange::Muted { room: at_bob.name().clone(), author: ann.author(), muted: true }).unwrap();
    at_ann.set_typing(true).unwrap();
    until(&mut updates, &[(ann.author(), true)]).await;
    until(&mut updates, &[]).await;

    // The guest's sign would be in the same frame as the host's.
    ann.change_state(StateChange::Typing(false)).unwrap();
    at_ann.set_typing(true).unwrap();
    at_ann.set_guest_typing(GuestId(1), true).unwrap();
    let (_, typists) = next(&mut updates).await;
    assert_eq!(typists, [(ann.guest_author(GuestId(1)), false)]);
    assert_eq!([at_ann.fingerprint().await.unwrap(), at_bob.fingerprint().await.unwrap()], [stored; 2]);
    ann.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn guest_is_online_at_a_peer_until_the_host_has_gone() {
    let [(ann, at_ann), (bob, at_bob)] = pair().await;
    let mut updates = bob.subscribe();
    let guest = ann.guest_author(GuestId(1));
    let is_online = async || {
        at_bob.members(9).await.unwrap().iter().find(|member| member.author == guest).map(|member| member.online)
    };
    at_ann.post_as(GuestId(1), &Post::Nick { nick: GuestId::nick("Cem") }, None).await.unwrap();
    while is_online().await.is_none() {
        updates.next().await.unwrap();
    }
    for online in [true, false, true] {
        at_ann.set_guest_online(GuestId(1), online).unwrap();
        next(&mut updates).await;
        assert_eq!(is_online().await, Some(online));
    }
    ann.shutdown().await;
    next(&mut updates).await;
    assert_eq!(is_online().await, Some(false));
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn no_sign_passes_in_a_conversation_until_it_is_accepted() {
    let [(ann, at_ann), (bob, at_bob)] = pair().await;
    let mut of_ann = ann.subscribe();
    let mut of_bob = bob.subscribe();
    let contact = ann.allow(bob.author()).await.unwrap();
    let to_bob = ann.join(&contact.room).await.unwrap();
    let asked = to_bob.post(&Post::text("may I?")).await.unwrap().key;
    to_bob.on_disks(asked, 1).await.unwrap();
    let to_ann = bob.room(&bob.contacts()[0].room).unwrap();
    // Each also types in the public room. Up to the end of that sign, none may come from the conversation.
    for (direct, public, updates) in [(&to_ann, &at_bob, &mut of_ann), (&to_bob, &at_ann, &mut of_bob)] {
        direct.set_typing(true).unwrap();
        for typing in [true, false] {
            public.set_typing(typing).unwrap();
            loop {
                let (room, typists) = next(updates).await;
                assert_eq!(room, *public.name());
                if typists.iter().any(|(_, hidden)| !hidden) == typing {
                    break;
                }
            }
        }
    }
    bob.allow(ann.author()).await.unwrap();
    to_bob.set_typing(false).unwrap();
    to_ann.set_typing(true).unwrap();
    while next(&mut of_ann).await != (to_bob.name().clone(), vec![(bob.author(), false)]) {}
    ann.shutdown().await;
    bob.shutdown().await;
}
