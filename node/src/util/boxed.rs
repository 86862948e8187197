//! Bounded channels that need little memory while they are empty. Tokio's channels always have space for 32 values, so
//! these hold boxed values.

use tokio::sync::mpsc::{self, error::TryRecvError};

/// The receiving end.
#[derive(Debug)]
pub(crate) struct Receiver<T>(mpsc::Receiver<Box<T>>);

/// Creates a channel with this capacity.
pub(crate) fn channel<T>(places: usize) -> (mpsc::Sender<Box<T>>, Receiver<T>) {
    let (sender, receiver) = mpsc::channel(places);
    (sender, Receiver(receiver))
}

impl<T> Receiver<T> {
    /// Receives the next value; `None` if the channel is closed and empty.
    pub(crate) async fn recv(&mut self) -> Option<T> {
        self.0.recv().await.map(|value| *value)
    }

    /// Receives the next value, if there is one already.
    pub(crate) fn try_recv(&mut self) -> Result<T, TryRecvError> {
        self.0.try_recv().map(|value| *value)
    }

    /// Whether no value is waiting.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
