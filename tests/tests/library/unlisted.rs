//! What the members of a team's private room or group message are shown.

use std::time::Duration;

use distchat_node::{Concern, Node, Page, Post, Room, RoomName, TeamChange, Update};
use distchat_tests::PATIENCE;
use tokio::time::{interval, timeout};

async fn start(nick: &str) -> Node {
    let builder = Node::builder().memory(true).mdns(false).same_machine(false).conversations(true).nick(nick);
    builder.listen(vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()]).start().await.unwrap()
}

async fn colleague(owner: &Node, nick: &str) -> Node {
    let node = start(nick).await;
    node.connect(owner.listeners().remove(0)).await.unwrap();
    let invitation = owner.teams().invite("acme", None).await.unwrap();
    node.accept(invitation.expose()).await.unwrap();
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

    let early = deal.broadcast("@bob, does cyd know?").await.unwrap();
    let unreached = ann.teams().unreached(deal.name(), early.key..=early.key).await.unwrap();
    assert_eq!(unreached.iter().map(|person| person.author).collect::<Vec<_>>(), [bob.author()]);
    super::after(early).await;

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

    // The removal has no tip for this room, so the dates decide.
    deal_at_bob.post(&Post::text("agreed")).await.unwrap();
    copy_at(&ann, &deal_at_bob).await;
    ann.teams().change("acme", TeamChange::Remove(bob.author())).await.unwrap();
    let last = deal.lines(Page::Newest(1)).await.unwrap().remove(0);
    assert!(last.non_member && !last.after_removal);
    let team = ann.teams().get("acme").await.unwrap();
    assert_eq!(team.private_rooms[0].former[0].author, bob.author());
    for node in [ann, bob, cyd] {
        node.shutdown().await;
    }
}
