//! The library without a chat: a shopping list that a household shares, even while some of its members are offline.
//!
//! Rooms are not limited to chatting. A room is a set of signed messages with one total order, the same on every node.
//! So it can hold anything that is a function of a sequence of changes. Here each message is a record with a change, and the list is
//! the result of all changes in the room's order. If two users change the same item at once, both still get the same
//! list, because the order decides which change is the last. That is state machine replication (Schneider, 1990) over a
//! replicated log that needs no leader.
//!
//! Run with `cargo run --example shopping_list`.

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use distchat_examples::{connect, start, wait_for_agreement};
use distchat_node::{Key, Node, Post, Room};

/// The kind of this application's records. A chat in the same room does not show them.
const WANT: u16 = 1;

/// A change of the list: an item, and how much of it is wanted. Zero removes the item.
type Want = (String, u32);

/// The wanted items, and how much of each.
type List = BTreeMap<String, u32>;

/// Computes the list from all changes, in the room's order.
///
/// A program that runs for long would keep the list, and apply every [`distchat_node::Update::Record`] to it. After a record
/// that sorts before the last one, it would compute the list again.
async fn list(room: &Room) -> Result<List> {
    let mut list = List::new();
    for record in room.records(WANT, Key::MIN, usize::MAX).await? {
        // A record that does not decode may come from another version of this program. All nodes skip it, so they still
        // have the same list.
        let Ok((item, count)) = ciborium::from_reader::<Want, _>(&record.body[..]) else { continue };
        if count == 0 {
            list.remove(&item);
        } else {
            list.insert(item, count);
        }
    }
    Ok(list)
}

async fn want(room: &Room, item: &str, count: u32) -> Result<()> {
    let mut body = Vec::new();
    ciborium::into_writer(&(item, count), &mut body)?;
    // When this returns, the change is stored on this node, whether or not any other node is there.
    room.post(&Post::Record { kind: WANT, body }).await?;
    Ok(())
}

async fn open(node: &Node) -> Result<Room> {
    Ok(node.open_room(&"shopping".parse()?).await?)
}

#[tokio::main]
async fn main() -> Result<()> {
    let kitchen = start("kitchen").await?;
    let phone = start("phone").await?;
    let in_kitchen = open(&kitchen).await?;
    let on_phone = open(&phone).await?;

    // The two nodes are not connected yet.
    want(&in_kitchen, "milk", 2).await?;
    want(&in_kitchen, "bread", 1).await?;
    want(&on_phone, "apples", 6).await?;
    want(&on_phone, "milk", 1).await?;
    println!("in the kitchen: {:?}", list(&in_kitchen).await?);
    println!("on the phone:   {:?}", list(&on_phone).await?);

    // Now they connect, and exchange their changes.
    connect(&kitchen, &phone).await?;
    wait_for_agreement([&kitchen, &phone], [&in_kitchen, &on_phone]).await?;
    let shared = list(&in_kitchen).await?;
    println!("on both:        {shared:?}");
    ensure!(shared == list(&on_phone).await?, "the lists differ");
    ensure!(shared.len() == 3, "something is not on the list");

    // Bread was bought.
    want(&on_phone, "bread", 0).await?;
    wait_for_agreement([&kitchen, &phone], [&in_kitchen, &on_phone]).await?;
    let shared = list(&in_kitchen).await?;
    println!("after shopping: {shared:?}");
    ensure!(!shared.contains_key("bread") && shared == list(&on_phone).await?, "the lists differ");

    kitchen.shutdown().await;
    phone.shutdown().await;
    Ok(())
}
