//! The queue of this node's own gossip frames. They are published as fast as other nodes accept them.

use std::sync::Arc;

use distchat_crdt::Topic;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// How many bytes of frames may wait. Frames that would wait longer are useless, because anti-entropy is faster.
const MAX_QUEUED_BYTES: usize = 4 * 1024 * 1024;
/// How many frames may wait.
const MAX_QUEUED_FRAMES: usize = 1024;

/// An encrypted frame to be published.
#[derive(Debug)]
pub(crate) struct Publication {
    pub(crate) topic: Topic,
    pub(crate) sealed: Vec<u8>,
    /// The frame's share of [`MAX_QUEUED_BYTES`], which is free again when the frame is dropped.
    _permit: OwnedSemaphorePermit,
}

/// The sending end of the queue.
#[derive(Clone, Debug)]
pub(crate) struct Publisher {
    queue: mpsc::Sender<Publication>,
    free_bytes: Arc<Semaphore>,
}

/// The receiving end of the queue.
pub(crate) type Publications = mpsc::Receiver<Publication>;

pub(crate) fn queue() -> (Publisher, Publications) {
    let (queue, publications) = mpsc::channel(MAX_QUEUED_FRAMES);
    (Publisher { queue, free_bytes: Arc::new(Semaphore::new(MAX_QUEUED_BYTES)) }, publications)
}

impl Publisher {
    /// Adds a frame. Returns false if too many are waiting.
    pub(crate) fn publish(&self, topic: Topic, sealed: Vec<u8>) -> bool {
        let bytes = u32::try_from(sealed.len()).unwrap_or(u32::MAX);
        let Ok(permit) = Arc::clone(&self.free_bytes).try_acquire_many_owned(bytes) else { return false };
        self.queue.try_send(Publication { topic, sealed, _permit: permit }).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queued_bytes_are_bounded() {
        const LONG: usize = 64 * 1024;
        let (publisher, mut publications) = queue();
        let frame = || vec![0; LONG];
        let taken = (0..1000).take_while(|_| publisher.publish(Topic([1; 32]), frame())).count();
        assert_eq!(taken, MAX_QUEUED_BYTES / LONG);
        drop(publications.try_recv());
        assert!(publisher.publish(Topic([1; 32]), frame()), "there is a place again");
        assert!(!publisher.publish(Topic([1; 32]), frame()));
        publications.close();
        while publications.try_recv().is_ok() {}
        assert!(!publisher.publish(Topic([1; 32]), frame()), "nobody takes it out any more");
    }
}
