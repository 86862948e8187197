//! The task that answers peers' requests. The network has checked that they are in the room.

use std::sync::Arc;

use distchat_crdt::file::wire::{MAX_HELD, Request, Response};
use futures::{StreamExt, stream::FuturesUnordered};
use tokio::sync::Semaphore;

use super::{Service, blob::Blob, copy::CopyId, ranges};
use crate::net::{FileReply, FileRequest};

/// How many bytes of content may be on their way to all peers together.
const MEMORY: usize = 24 << 20;
/// How many ranges are read from the disk at a time.
const READS: usize = 4;

pub(super) async fn run(service: Arc<Service>) {
    let (memory, reads) = (Arc::new(Semaphore::new(MEMORY)), Semaphore::new(READS));
    // The network limits how many requests are open.
    let (mut requests, mut open) = (service.requests.lock().await, FuturesUnordered::new());
    loop {
        tokio::select! {
            Some(()) = open.next() => {}
            Some(FileRequest { request, reply }) = requests.recv() => {
                let answering = answer(&service, request, &memory, &reads);
                // Sending fails if the network has restarted.
                open.push(async move { drop(reply.send(answering.await)) });
            }
            else => return,
        }
    }
}

async fn answer(service: &Arc<Service>, request: Request, memory: &Arc<Semaphore>, reads: &Semaphore) -> FileReply {
    let Request { topic, content, range } = request;
    // Only who holds an earlier room knows the hashes of its files.
    let successor = service.slot(&topic).filter(|slot| slot.access.lineage.lifetime.is_none());
    let id = successor.map_or(CopyId { topic, content }, |slot| service.copy_id(&slot, content));
    let Some(copy) = service.catalog.get(&id) else {
        let other = service.catalog.in_room(topic, Some(content.root)).into_iter().find(|copy| copy.is_whole());
        return other.map_or(Response::Absent, |copy| Response::OtherSize(copy.id.content.size)).into();
    };
    if range.is_empty() {
        return Response::Held(ranges::list(&copy.held()).take(MAX_HELD).collect()).into();
    }
    let memory = memory.clone().acquire_many_owned((range.end - range.start) as u32).await.ok();
    let _read = reads.acquire().await;
    let encoded = service
        .read(copy, range, Blob::encode)
        .await
        .inspect_err(|error| tracing::debug!(%error, "a range is not served"));
    FileReply { response: encoded.map_or(Response::Absent, Response::Data), memory }
}
