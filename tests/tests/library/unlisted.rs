//! What the members of a team's private room or group message are shown.

use std::time::Duration;

use distchat_crdt::{AuthorId, Message};
use distchat_node::{Builder, Concern, MAX_CARRY_PAGE, Node, Page, Post, Room, RoomName, Standing, TeamChange, Update};
use distchat_tests::PATIENCE;
use tokio::time::{interval, timeout};

use super::after;

fn builder(nick: &str) -> Builder {
    let builder = Node::builder().memory(true).mdns(false).same_machine(false).conversations(true).nick(nick);
    builder.listen(vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()])
}

async fn start(nick: &str) -> Node {
    builder(nick).start().await.unwrap()
}

async fn join(owner: &Node, newcomer: &Node) {
    newcomer.connect(owner.listeners().remove(0)).await.unwrap();
    let invitation = owner.teams().invite("acme", None).await.unwrap();
    newcomer.accept(invitation.expose()).await.unwrap();
}

async fn colleague(owner: &Node, nick: &str) -> Node {
    let node = start(nick).await;
    join(owner, &node).await;
    node
}

/// Waits until a node has a room, with all the messages of this copy.
async fn copy_at(node: &Node, room: &Room) -> Room {
    let waiting = async {
        let mut polls = interval(Duration::from_millis(20));
        loop {
            polls.tick().await;
            let Some(copy) = node.room(room.name()) else { continue };
            if copy.fingerprint().await.unwrap() == room.fingerprint().await.unwrap() {
                return copy;
            }
        }
    };
    timeout(PATIENCE, waiting).await.expect("the room arrives")
}

async fn until(what: &str, holds: impl Fn() -> bool) {
    let waiting = async {
        let mut polls = interval(Duration::from_millis(20));
        while !holds() {
            polls.tick().await;
        }
    };
    timeout(PATIENCE, waiting).await.expect(what);
}

/// Brings a room's messages to another node without the network.
async fn carry(from: &Room, to: &Room) {
    let page = from.export(None, MAX_CARRY_PAGE).await.unwrap();
    to.import(page.messages).await.unwrap();
}

async fn title(node: &Node, room: &Room) -> Option<String> {
    let mut team = node.teams().get("acme").await.unwrap();
    team.titles.remove(room.name())
}

#[tokio::test]
async fn private_rooms_give_way_when_titles_clash() {
    let ann = Node::builder().memory(true).offline(true).start().await.unwrap();
    ann.teams().create("acme", None, None).await.unwrap();
    let name = RoomName::parse_local("acme/deal").unwrap();
    let private = ann.teams().create_private_room(&name, None, &[]).await.unwrap();
    assert_eq!(title(&ann, &private).await.unwrap(), "deal");

    let listed = ann.teams().create_room(&name, None, None).await.unwrap();
    assert_eq!(title(&ann, &listed).await, None);
    assert_eq!(title(&ann, &private).await.unwrap(), "deal (private)");

    ann.teams().rename_room(private.name(), Some("Merger")).await.unwrap();
    assert_eq!(title(&ann, &private).await.unwrap(), "Merger");
    ann.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn added_colleague_gets_members_and_news_but_no_direct_message() {
    let ann = start("ann").await;
    ann.teams().create("acme", None, None).await.unwrap();
    let cyd = colleague(&ann, "cyd").await;
    let bob = colleague(&ann, "bob").await;
    let name = RoomName::parse_local("acme/deal").unwrap();
    let deal = ann.teams().create_private_room(&name, None, &[]).await.unwrap();

    let early = deal.post(&Post::text("@bob, does cyd know?")).await.unwrap();
    let unreached = ann.teams().unreached(deal.name(), early.key..=early.key).await.unwrap();
    assert_eq!(unreached.iter().map(|person| person.author).collect::<Vec<_>>(), [bob.author()]);
    after(early).await;

    let mut updates = bob.subscribe();
    ann.invite(deal.name(), bob.author()).await.unwrap();
    loop {
        let update = timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
        if let Update::Team { event: Some(event), .. } = update
            && event.to_string() == "ann added bob to the private room deal"
        {
            break;
        }
    }
    let deal_at_bob = copy_at(&bob, &deal).await;
    let members = deal_at_bob.members(9).await.unwrap();
    assert_eq!(members.iter().map(|member| member.author).collect::<Vec<_>>(), [bob.author(), ann.author()]);

    let group = ann.teams().group(&[bob.author(), cyd.author()]).await.unwrap();
    let lunch = group.post(&Post::text("lunch?")).await.unwrap().key;
    copy_at(&bob, &group).await;
    assert_eq!(title(&bob, &group).await.unwrap(), "ann, cyd");
    let inbox = bob.inbox().list(9).await.unwrap();
    let unread: Vec<_> =
        inbox.iter().filter(|item| item.unread).map(|item| (item.line.key, item.line.concern)).collect();
    assert_eq!(unread, [(lunch, Some(Concern::Direct))]);

    let direct = bob.room(&RoomName::parse_local("dm/ann").unwrap()).unwrap();
    assert!(direct.lines(Page::Newest(9)).await.unwrap().is_empty());
    let counts = bob.line_counts(Some(direct.name())).await.unwrap();
    assert!(counts.iter().all(|count| count.lines == 0));

    for (node, conversation) in [(&ann, "dm/bob"), (&bob, "dm/ann")] {
        let room = node.room(&RoomName::parse_local(conversation).unwrap()).unwrap();
        // The mark is set before the status counts a message.
        let is_hidden = || node.state().is_hidden(&room.info());
        until("the conversation is off the list", is_hidden).await;
    }
    let direct_at_ann = ann.room(&RoomName::parse_local("dm/bob").unwrap()).unwrap();
    direct_at_ann.post(&Post::text("hello")).await.unwrap();
    until("a text lists it", || !bob.state().is_hidden(&direct.info())).await;

    // Bob lists himself in the group some time after he has entered. That must not meet his removal and quick return.
    addition_by(&bob, &group, 1).await;

    // The removal has no tip for this room, so the dates decide.
    deal_at_bob.post(&Post::text("agreed")).await.unwrap();
    copy_at(&ann, &deal_at_bob).await;
    ann.teams().change("acme", TeamChange::Remove(bob.author())).await.unwrap();
    let last = deal.lines(Page::Newest(1)).await.unwrap().remove(0);
    assert!(last.non_member && !last.after_removal);
    let team = ann.teams().get("acme").await.unwrap();
    assert_eq!(team.private_rooms[0].former[0].author, bob.author());

    let mut updates = ann.subscribe();
    let mut updates_of_bob = bob.subscribe();
    while bob.teams().get("acme").await.unwrap().role.is_some() {
        timeout(PATIENCE, updates_of_bob.next()).await.unwrap().unwrap();
    }
    let invitation = ann.teams().invite("acme", None).await.unwrap();
    bob.accept(invitation.expose()).await.unwrap();
    loop {
        let update = timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
        if let Update::Warning { message, .. } = update
            && message.contains("bob is back in the team")
        {
            assert!(message.ends_with("and group messages: deal; bob (former), cyd"), "{message}");
            break;
        }
    }
    for node in [ann, bob, cyd] {
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn left_or_forgotten_group_returns_with_its_next_message() {
    let ann = start("ann").await;
    ann.teams().create("acme", None, None).await.unwrap();
    let cyd = colleague(&ann, "cyd").await;
    let bob = colleague(&ann, "bob").await;
    let group = ann.teams().group(&[bob.author(), cyd.author()]).await.unwrap();
    copy_at(&bob, &group).await;
    // As in every front end, the inbox follows what arrives. It is what brings a closed room back.
    bob.inbox().start_notifications();
    let is_closed = || bob.state().is_closed(group.name());

    bob.leave_room(group.name()).await.unwrap();
    assert!(is_closed());
    let reopened = bob.teams().group(&[ann.author(), cyd.author()]).await.unwrap();
    assert_eq!(reopened.name(), group.name());
    assert!(!is_closed());

    bob.leave_room(group.name()).await.unwrap();
    group.post(&Post::text("lunch?")).await.unwrap();
    until("the left group returns", || !is_closed()).await;

    bob.forget_room(group.name()).await.unwrap();
    assert!(is_closed());
    group.post(&Post::text("coffee?")).await.unwrap();
    until("the forgotten group returns", || !is_closed()).await;

    bob.block(ann.author()).await.unwrap();
    group.post(&Post::text("@bob, answer me")).await.unwrap();
    let last = copy_at(&bob, &group).await.lines(Page::Newest(1)).await.unwrap().remove(0);
    assert_eq!((last.concern, last.notifies), (None, false));
    for node in [ann, bob, cyd] {
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn offline_member_finds_the_group_by_its_invitation_and_writes_after_a_removal() {
    let ann = start("ann").await;
    let general = ann.teams().create("acme", None, None).await.unwrap();
    let cyd = colleague(&ann, "cyd").await;
    let disk = tempfile::tempdir().unwrap();
    let on_disk = || builder("bob").memory(false).data_dir(disk.path());
    let bob = on_disk().start().await.unwrap();
    join(&ann, &bob).await;
    bob.shutdown().await;
    let bob = on_disk().offline(true).start().await.unwrap();

    let group = ann.teams().group(&[bob.author(), cyd.author()]).await.unwrap();
    let with_bob = ann.join(&RoomName::direct("bob").unwrap()).await.unwrap();
    let with_ann = bob.join(&RoomName::direct("ann").unwrap()).await.unwrap();
    carry(&with_bob, &with_ann).await;
    let group_at_bob = bob.teams().group(&[ann.author(), cyd.author()]).await.unwrap();
    assert_eq!(group_at_bob.name(), group.name());
    assert_eq!(title(&bob, &group).await.unwrap(), "ann, cyd");

    after(group_at_bob.post(&Post::text("in time")).await.unwrap()).await;
    ann.teams().change("acme", TeamChange::Remove(bob.author())).await.unwrap();
    // His invitation is still in the outbox, and must not make him a contact.
    ann.hand_over().await.unwrap();
    let contact = ann.contacts().into_iter().find(|contact| contact.author == bob.author()).unwrap();
    assert_eq!(contact.standing, Standing::Request);
    after(general.post(&Post::text("bob is out")).await.unwrap()).await;
    group_at_bob.post(&Post::text("too late")).await.unwrap();
    carry(&group_at_bob, &group).await;
    let lines = group.lines(Page::Newest(9)).await.unwrap();
    let judged: Vec<(&str, bool)> = lines.iter().map(|line| (line.text(), line.after_removal)).collect();
    assert_eq!(judged, [("in time", false), ("too late", true)]);
    for node in [ann, bob, cyd] {
        node.shutdown().await;
    }
}

/// Removes a colleague from the team, and lets them join again.
async fn remove_and_readmit(owner: &Node, colleague: &Node) {
    owner.teams().change("acme", TeamChange::Remove(colleague.author())).await.unwrap();
    let mut updates = colleague.subscribe();
    while colleague.teams().get("acme").await.unwrap().role.is_some() {
        timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
    }
    join(owner, colleague).await;
}

/// Waits until a node has posted an *added* that names this many people, and returns it.
async fn addition_by(node: &Node, room: &Room, people: usize) -> Message {
    const ADDED: u32 = 20;
    let is_wanted = |message: &Message| {
        let named = message.body().len() / size_of::<AuthorId>();
        message.kind() == ADDED && message.author() == node.author() && named == people
    };
    let waiting = async {
        let mut polls = interval(Duration::from_millis(20));
        loop {
            polls.tick().await;
            let page = room.export(None, MAX_CARRY_PAGE).await.unwrap();
            let mut messages = page.messages.iter().map(|bytes| Message::decode(bytes).unwrap());
            if let Some(addition) = messages.find(is_wanted) {
                return addition;
            }
        }
    };
    timeout(PATIENCE, waiting).await.expect("the addition is posted")
}

/// Waits until a node has all that another one has posted in the team's first room, and so has its roster.
async fn hear_from(node: &Node, other: &Node) {
    node.set_offline(false).await.unwrap();
    node.connect(other.listeners().remove(0)).await.unwrap();
    let general = other.room(&RoomName::parse_local("acme/general").unwrap()).unwrap();
    general.post(&Post::text("hello")).await.unwrap();
    copy_at(node, &general).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn group_from_before_a_return_is_over_for_a_member_who_has_only_its_invitation() {
    let ann = start("ann").await;
    ann.teams().create("acme", None, None).await.unwrap();
    let cyd = colleague(&ann, "cyd").await;
    let bob = colleague(&ann, "bob").await;
    cyd.set_offline(true).await.unwrap();
    let earlier = bob.teams().group(&[ann.author(), cyd.author()]).await.unwrap();
    after(earlier.post(&Post::text("lunch?")).await.unwrap()).await;
    remove_and_readmit(&ann, &bob).await;
    ann.set_offline(true).await.unwrap();

    // Bob passes on his invitation, but nothing of a room that has lapsed for him.
    hear_from(&cyd, &bob).await;
    until("the invitation arrives", || cyd.room(earlier.name()).is_some()).await;
    let group = cyd.teams().group(&[ann.author(), bob.author()]).await.unwrap();
    assert!(cyd.room(earlier.name()).unwrap().lines(Page::Newest(9)).await.unwrap().is_empty());
    assert_ne!(group.name(), earlier.name());
    assert_eq!(title(&cyd, &earlier).await.unwrap(), "ann, bob (former)");
    group.post(&Post::text("coffee?")).await.unwrap();
    copy_at(&bob, &group).await;
    for node in [ann, bob, cyd] {
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn group_from_before_a_return_stays_over_when_its_invitations_are_repeated() {
    let ann = start("ann").await;
    ann.teams().create("acme", None, None).await.unwrap();
    let dan = colleague(&ann, "dan").await;
    let cyd = colleague(&ann, "cyd").await;
    let bob = colleague(&ann, "bob").await;
    dan.set_offline(true).await.unwrap();
    let everybody = [bob.author(), cyd.author(), dan.author()];
    let earlier = bob.teams().group(&everybody).await.unwrap();
    after(earlier.post(&Post::text("lunch?")).await.unwrap()).await;
    hear_from(&cyd, &bob).await;
    let earlier_at_cyd = copy_at(&cyd, &earlier).await;
    addition_by(&cyd, &earlier_at_cyd, 1).await;
    cyd.set_offline(true).await.unwrap();
    remove_and_readmit(&ann, &bob).await;

    // Cyd has not heard of that. She invites Dan again, and so names all members after Bob's return.
    let unaware = cyd.teams().group(&everybody).await.unwrap();
    assert_eq!(unaware.name(), earlier.name());
    let repeated_list = addition_by(&cyd, &earlier_at_cyd, everybody.len()).await;

    // Dan gets only that list, and Bob's older invitation.
    hear_from(&dan, &bob).await;
    until("the invitation arrives", || dan.room(earlier.name()).is_some()).await;
    dan.room(earlier.name()).unwrap().import(vec![repeated_list.bytes().to_vec()]).await.unwrap();
    assert_eq!(title(&dan, &earlier).await.unwrap(), "bob (former), cyd");
    assert_eq!(dan.teams().existing_group(&everybody).await.unwrap(), None);

    hear_from(&cyd, &bob).await;
    let mention = earlier_at_cyd.post(&Post::text("@bob, are you here?")).await.unwrap().key;
    let unreached = cyd.teams().unreached(earlier.name(), mention..=mention).await.unwrap();
    assert!(unreached.iter().any(|person| person.author == bob.author()));
    let group = cyd.teams().group(&everybody).await.unwrap();
    assert_ne!(group.name(), earlier.name());
    group.post(&Post::text("coffee?")).await.unwrap();
    copy_at(&bob, &group).await;
    for node in [ann, bob, cyd, dan] {
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn namesake_of_a_removed_colleague_is_not_called_left_out() {
    let ann = start("ann").await;
    ann.teams().create("acme", None, None).await.unwrap();
    let staying = colleague(&ann, "bob").await;
    let leaving = colleague(&ann, "bob").await;
    let name = RoomName::parse_local("acme/deal").unwrap();
    let deal = ann.teams().create_private_room(&name, None, &[staying.author(), leaving.author()]).await.unwrap();
    ann.teams().create_fresh_room(deal.name(), &[staying.author()], &[leaving.author()]).await.unwrap();
    let left_out = async || -> Vec<_> {
        let moves = ann.moves().await.unwrap();
        moves.iter().flat_map(|moved| &moved.left_out).map(|person| person.author).collect()
    };
    assert_eq!(left_out().await, [leaving.author()]);
    ann.teams().change("acme", TeamChange::Remove(leaving.author())).await.unwrap();
    assert_eq!(left_out().await, []);
    for node in [ann, staying, leaving] {
        node.shutdown().await;
    }
}
