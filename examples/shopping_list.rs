//! The library without a chat: a shopping list that a household shares, even while some of its members are offline.
//!
//! A room is a set of signed messages with one total order, the same on every node. So it can hold anything that is a function
//! of a sequence of changes. Here each record is a change, and the list is the result of all changes in the room's order. If
//! two users change the same item at once, both still get the same list, because the order decides which change is the last.
//! That is state machine replication (Schneider, 1990) over a replicated log that needs no leader.
//!
//! Run with `cargo run --example shopping_list`.

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use distchat_examples::{PATIENCE, connect, start};
use distchat_node::{Log, LogItem, Node, Room};
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

/// The kind of this application's records. A chat in the same room does not show them.
const CHANGES: u16 = 1;

#[derive(Serialize, Deserialize)]
enum Change {
    Want { item: String, count: u32 },
    Bought { item: String },
}

/// The wanted items, and how many of each.
type List = BTreeMap<String, u32>;

/// Follows the log, and returns the list once it is as wanted. A program with a screen would draw it at each `Current`.
async fn list_when(log: &Log<Change>, is_wanted: impl Fn(&List) -> bool) -> Result<List> {
    let mut items = log.follow();
    let mut list = List::new();
    loop {
        let item = timeout(PATIENCE, items.next()).await?.context("the room was left")?;
        match item? {
            LogItem::Record { value: Change::Want { item, count }, .. } => {
                list.insert(item, count);
            }
            LogItem::Record { value: Change::Bought { item }, .. } => {
                list.remove(&item);
            }
            // A change has arrived that belongs before others, so all are applied again.
            LogItem::Reset => list.clear(),
            LogItem::Current if is_wanted(&list) => return Ok(list),
            // All nodes skip a record that they cannot read, so they still have the same list.
            _ => {}
        }
    }
}

async fn list(log: &Log<Change>) -> Result<List> {
    list_when(log, |_| true).await
}

fn want(item: &str, count: u32) -> Change {
    Change::Want { item: item.to_owned(), count }
}

async fn open(node: &Node) -> Result<Room> {
    Ok(node.open_room(&"shopping".parse()?).await?)
}

#[tokio::main]
async fn main() -> Result<()> {
    let kitchen = start("kitchen").await?;
    let phone = start("phone").await?;
    let kitchen_room = open(&kitchen).await?;
    let phone_room = open(&phone).await?;
    let in_kitchen = kitchen_room.log(CHANGES);
    let on_phone = phone_room.log(CHANGES);

    // The two nodes are not connected yet. Each change is stored on its own node.
    in_kitchen.append(&want("milk", 2)).await?;
    in_kitchen.append(&want("bread", 1)).await?;
    on_phone.append(&want("apples", 6)).await?;
    on_phone.append(&want("milk", 1)).await?;
    println!("in the kitchen: {:?}", list(&in_kitchen).await?);
    println!("on the phone:   {:?}", list(&on_phone).await?);

    // Now they connect, and exchange their changes.
    connect(&kitchen, &phone).await?;
    for room in [&kitchen_room, &phone_room] {
        ensure!(room.catch_up(PATIENCE).await?, "the nodes do not meet");
    }
    let shared = list(&in_kitchen).await?;
    println!("on both:        {shared:?}");
    ensure!(shared == list(&on_phone).await?, "the lists differ");
    ensure!(shared.len() == 3, "something is not on the list");

    on_phone.append(&Change::Bought { item: "bread".to_owned() }).await?;
    let shared = list_when(&in_kitchen, |list| !list.contains_key("bread")).await?;
    println!("after shopping: {shared:?}");
    ensure!(shared == list(&on_phone).await?, "the lists differ");

    kitchen.shutdown().await;
    phone.shutdown().await;
    Ok(())
}
