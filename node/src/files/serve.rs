//! The task that answers peers' requests. The network has checked that they are in the room.

use std::sync::Arc;

use distchat_crdt::file::wire::{MAX_HELD, Request, Response};
use futures::{StreamExt, stream::FuturesUnordered};
use tokio::sync::Semaphore;

use super::{FileService, blob::Blob, copy::CopyId, ranges};
use crate::{
    net::{FileReply, FileRequest},
    room::Slot,
};

/// How many bytes of content may be on their way to all peers together.
const MAX_BYTES_IN_FLIGHT: usize = 24 << 20;
/// How many ranges are read from the disk at a time.
const MAX_CONCURRENT_READS: usize = 4;

pub(super) async fn run(service: Arc<FileService>) {
    let memory = Arc::new(Semaphore::new(MAX_BYTES_IN_FLIGHT));
    let reads = Semaphore::new(MAX_CONCURRENT_READS);
    let mut requests = service.requests.lock().await;
    // The network limits how many requests are open.
    let mut open = FuturesUnordered::new();
    loop {
        tokio::select! {
            Some(()) = open.next() => {}
            Some(FileRequest { request, reply }) = requests.recv() => {
                let answering = answer(&service, request, &memory, &reads);
                open.push(async move {
                    let answer = answering.await;
                    // Sending fails if the network has restarted.
                    drop(reply.send(answer));
                });
            }
            else => return,
        }
    }
}

async fn answer(service: &Arc<FileService>, request: Request, memory: &Arc<Semaphore>, reads: &Semaphore) -> FileReply {
    let Request { topic, content, range } = request;
    let forgets = |slot: &Slot| slot.access.lineage.lifetime.is_some();
    let id = match service.slot(&topic) {
        // A successor also serves the copies of its earlier rooms. That reveals nothing: a peer must know a file's hash.
        // In a room that forgets, each period serves only its own copies.
        Some(slot) if !forgets(&slot) => service.copy_id(&slot, content),
        _ => CopyId { topic, content },
    };
    let Some(copy) = service.catalog.get(&id) else {
        // A whole copy with the same root shows that the asker's manifest has a wrong size.
        let other = service.catalog.with_root(topic, content.root).into_iter().find(|copy| copy.is_whole());
        return match other {
            Some(copy) => Response::OtherSize(copy.id.content.size).into(),
            None => Response::Absent.into(),
        };
    };
    let asks_what_is_held = range.is_empty();
    if asks_what_is_held {
        return Response::Held(ranges::list(&copy.held()).take(MAX_HELD).collect()).into();
    }
    // The permits go with the reply, so that its bytes count until it is sent.
    let memory = memory.clone().acquire_many_owned((range.end - range.start) as u32).await.ok();
    let _read = reads.acquire().await;
    let response = match service.read(copy.clone(), range.clone(), Blob::encode).await {
        Ok(encoded) => {
            let had_unserved = copy.has_unserved();
            copy.mark_served(range);
            if had_unserved && !copy.has_unserved() {
                service.note_sent(id).await;
            }
            Response::Data(encoded)
        }
        Err(error) => {
            tracing::debug!(%error, "a range is not served");
            Response::Absent
        }
    };
    FileReply { response, memory }
}
