//! Peers that break the rules, beside a test.

use std::{thread, time::Duration};

use distchat_crdt::{
    Message,
    sync::{Blob, Offer, Request, Response},
};
use distchat_hostile::Member;
use tokio::{runtime::Builder, sync::oneshot, time::sleep};

use crate::Lan;

fn offer(member: &Member, messages: &[Message]) -> Request {
    let messages = messages.iter().flat_map(Message::bytes).copied().collect();
    Request::Offer(Offer { handle: member.handle(), messages: Blob::cut(messages) })
}

/// Offers messages, as many at once as an offer may have. Returns how many the node has accepted.
pub async fn give(member: &Member, messages: &[Message]) -> u32 {
    let mut taken = 0;
    let mut rest = messages;
    while !rest.is_empty() {
        let (first, others) = rest.split_at(fitting_in_page(rest));
        loop {
            match member.ask(&offer(member, first)).await.unwrap() {
                Response::Offered(new) => {
                    taken += new;
                    break;
                }
                Response::Refused(_) => sleep(Duration::from_millis(50)).await,
                other => panic!("an offer was answered by {other:?}"),
            }
        }
        rest = others;
    }
    taken
}

/// Returns how many of the first messages fit into one offer.
fn fitting_in_page(messages: &[Message]) -> usize {
    let mut bytes = 0;
    for (count, message) in messages.iter().enumerate() {
        bytes += message.bytes().len();
        if bytes > distchat_crdt::sync::MAX_PAGE {
            return count;
        }
    }
    messages.len()
}

/// Runs what hostile peers do, on a thread of its own, for as long as `work` takes.
pub fn meanwhile<T>(hostile: impl Future<Output = ()> + Send, work: impl FnOnce() -> T) -> T {
    let (stop, stopped) = oneshot::channel();
    thread::scope(|scope| {
        // Dropping this ends the hostile thread. That must also happen after a panic, or the scope would wait for ever.
        let _stop = Stop(stop);
        scope.spawn(|| until(hostile, stopped));
        work()
    })
}

/// Like [`meanwhile`], but the hostile peers are on a host of a LAN.
pub fn meanwhile_on<T>(
    lan: &Lan,
    host: usize,
    hostile: impl Future<Output = ()> + Send,
    work: impl FnOnce() -> T,
) -> T {
    let (stop, stopped) = oneshot::channel();
    thread::scope(|scope| {
        let _stop = Stop(stop);
        scope.spawn(|| lan.on(host, || until(hostile, stopped)));
        work()
    })
}

/// Ends the hostile thread when it is dropped.
pub struct Stop(#[expect(dead_code, reason = "it is there to be dropped")] oneshot::Sender<()>);

fn until(hostile: impl Future<Output = ()>, stopped: oneshot::Receiver<()>) {
    // A single thread, because only this one is in the host's network namespace.
    Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        tokio::select! {
            () = hostile => {}
            _ = stopped => {}
        }
    });
}

/// Runs what a hostile peer does to its end.
pub fn run_hostile<T>(hostile: impl Future<Output = T>) -> T {
    Builder::new_current_thread().enable_all().build().unwrap().block_on(hostile)
}
