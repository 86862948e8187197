//! Encodes and decodes frames: a length in four bytes, big-endian, followed by that many bytes of CBOR.
//!
//! The asker closes its direction of the stream after its request, and the request is processed only then. Otherwise the
//! asker could send more data while its response is computed and sent. Nobody would read that data, and it would stay in
//! memory until then. If a peer sends data after it has closed its direction, the connection is ended (see
//! [`crate::net::transport::frames`]).
//!
//! A frame that does not decode is the other side's fault, not the network's. A malformed request is handed up as a value,
//! so that the network task knows which peer to charge: libp2p's behaviour emits no event for a failed read of a request.

use std::{io, sync::Arc, time::Duration};

use ciborium::de::from_reader_with_recursion_limit;
use distchat_crdt::sync::{MAX_FRAME, Request, Response, SYNC_PROTOCOL};
use futures::{
    AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt,
    io::{copy, sink},
};
use libp2p::{StreamProtocol, request_response};
use serde::{Serialize, de::DeserializeOwned};
use thiserror::Error;
use tokio::time::timeout;

use super::{
    buffer::Buffer,
    long_reads::{LongRead, LongReads},
};

/// How many bytes announce the length of a frame.
const LENGTH_BYTES: usize = 4;
/// The longest request that carries no messages, in bytes.
const MAX_QUESTION: usize = 256 * 1024;
/// The first bytes of an *offer*, the request that carries messages: a map with one entry, with this key.
const OFFER_PREFIX: &[u8] = b"\xa1\x65offer";
/// How deep a frame may be nested. The deepest valid one has about ten levels.
const MAX_DEPTH: usize = 32;
/// The size of the pieces in which a frame is held.
const PIECE_LEN: usize = 16 * 1024;
/// How much of a piece is allocated before any of it has arrived. It then doubles each time it is full.
const FIRST_READ: usize = 1024;
/// How long the length of a request may take to arrive.
const GRACE: Duration = Duration::from_secs(3);
/// Each piece of the request, and its end, may take this many times [`GRACE`]. The whole has no limit here, so a long
/// request can pass a slow link.
const PIECE_GRACES: u32 = 4;

/// Why no frame was read. The sender is to blame, except for [`Self::Crowded`] and [`Self::TooSlow`].
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(crate) enum Malformed {
    /// The announced length is beyond the limit. The frame was not read.
    #[error("a frame of {0} bytes is too long")]
    TooLong(usize),
    /// Not the CBOR of a frame, or some part is beyond its limit.
    #[error("{0}")]
    Cbor(String),
    /// Bytes after the CBOR item, within the frame.
    #[error("{0} extra bytes in the frame")]
    Trailing(u64),
    /// Bytes after a request.
    #[error("extra data after the request")]
    AfterRequest,
    /// Too many long requests are being read. This one may be well-formed.
    #[error("too many long requests")]
    Crowded,
    /// The request stopped arriving, or has no end. This may be due to a bad network as well as to bad intent.
    #[error("the request arrives too slowly")]
    TooSlow,
}

/// Reading ends with such an error, so that `?` passes it on like any other.
impl From<Malformed> for io::Error {
    fn from(malformed: Malformed) -> Self {
        Self::new(io::ErrorKind::InvalidData, malformed)
    }
}

/// A received request: decoded, or the reason why it cannot be.
pub(crate) type Incoming = Result<Request, Malformed>;

/// Reads and writes frames.
#[derive(Clone, Debug)]
pub(crate) struct Codec {
    long_reads: Arc<LongReads>,
    grace: Duration,
}

impl Default for Codec {
    fn default() -> Self {
        Self { long_reads: Arc::default(), grace: GRACE }
    }
}

/// The protocol's name, in libp2p's type.
pub(crate) fn protocol() -> StreamProtocol {
    StreamProtocol::new(SYNC_PROTOCOL)
}

/// Decodes a whole frame.
pub(crate) fn decode<T: DeserializeOwned>(mut frame: impl io::Read) -> Result<T, Malformed> {
    let value =
        from_reader_with_recursion_limit(&mut frame, MAX_DEPTH).map_err(|error| Malformed::Cbor(error.to_string()))?;
    match io::copy(&mut frame, &mut io::sink()) {
        Ok(0) => Ok(value),
        Ok(extra) => Err(Malformed::Trailing(extra)),
        Err(error) => Err(Malformed::Cbor(error.to_string())),
    }
}

/// Encodes a frame, including its length.
pub(crate) fn encode<T: Serialize>(value: &T) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; LENGTH_BYTES];
    ciborium::into_writer(value, &mut bytes).map_err(io::Error::other)?;
    let length = bytes.len() - LENGTH_BYTES;
    let announced = match u32::try_from(length) {
        Ok(announced) if length <= MAX_FRAME => announced,
        _ => return Err(io::Error::other(format!("cannot send a frame of {length} bytes"))),
    };
    if let Some(front) = bytes.get_mut(..LENGTH_BYTES) {
        front.copy_from_slice(&announced.to_be_bytes());
    }
    Ok(bytes)
}

/// Reads the length of a frame, which may have at most `max` bytes.
pub(crate) async fn read_length<T: AsyncRead + Unpin>(io: &mut T, max: usize) -> io::Result<usize> {
    let mut length = [0; LENGTH_BYTES];
    io.read_exact(&mut length).await?;
    let length = usize::try_from(u32::from_be_bytes(length)).unwrap_or(usize::MAX);
    if length > max { Err(Malformed::TooLong(length).into()) } else { Ok(length) }
}

/// Waits until the asker has closed its direction. Any further data is an error.
pub(crate) async fn expect_end<T: AsyncRead + Unpin>(io: &mut T) -> io::Result<()> {
    let more = io.read(&mut [0]).await?;
    if more == 0 { Ok(()) } else { Err(Malformed::AfterRequest.into()) }
}

/// Reads the next piece of a frame. Memory is allocated for what arrives, not for what was announced.
async fn read_piece<T: AsyncRead + Unpin>(io: &mut T, missing: usize) -> io::Result<Vec<u8>> {
    let length = PIECE_LEN.min(missing);
    let mut piece = Vec::new();
    while piece.len() < length {
        let arrived = piece.len();
        let more = arrived.max(FIRST_READ).min(length - arrived);
        piece.reserve_exact(more);
        piece.resize(arrived + more, 0);
        io.read_exact(&mut piece[arrived..]).await?;
    }
    Ok(piece)
}

impl Codec {
    /// Runs one step of reading a request.
    async fn in_time<T>(&self, step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
        timeout(self.grace * PIECE_GRACES, step).await.map_err(|_| Malformed::TooSlow)?
    }

    async fn read_frame<T: AsyncRead + Unpin>(&self, io: &mut T) -> io::Result<Request> {
        let announced = timeout(self.grace, read_length(io, MAX_FRAME)).await.map_err(|_| Malformed::TooSlow)?;
        let length = announced?;
        // All requests share a limited memory. If it runs out, a faster request may put this one off.
        let mut read = self.long_reads.begin();
        let put_off = read.until_put_off();
        tokio::select! {
            body = self.read_whole(io, length, &mut read) => body,
            error = put_off => Err(error),
        }
    }

    async fn read_whole<T: AsyncRead + Unpin>(
        &self,
        io: &mut T,
        length: usize,
        read: &mut LongRead<'_>,
    ) -> io::Result<Request> {
        let mut pieces = Buffer::default();
        // Only an offer may be this long, and its first bytes show whether it is one.
        if length > MAX_QUESTION {
            let start = self.in_time(read_piece(io, OFFER_PREFIX.len())).await?;
            if start != OFFER_PREFIX {
                return Err(Malformed::TooLong(length).into());
            }
            pieces.push(start);
        }
        while pieces.arrived() < length {
            let piece = self.in_time(read_piece(io, length - pieces.arrived())).await?;
            read.grow(pieces.arrived() + piece.len()).await?;
            pieces.push(piece);
        }
        // The memory of the decoded request is not accounted for. So decoding comes last, when the peer cannot delay it
        // any more.
        self.in_time(expect_end(io)).await?;
        Ok(decode(pieces)?)
    }
}

impl request_response::Codec for Codec {
    type Protocol = StreamProtocol;
    type Request = Incoming;
    type Response = Response;

    async fn read_request<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<Incoming>
    where
        T: AsyncRead + Unpin + Send,
    {
        let read = match self.read_frame(io).await {
            Ok(request) => Ok(request),
            Err(error) => {
                // A malformed request is handed up as a value, and a failure of the network as an error.
                let malformed = error.downcast::<Malformed>()?;
                Err(malformed)
            }
        };
        if read == Err(Malformed::Crowded) {
            // The rest is read and discarded, because the asker reads the answer only after it has sent its whole request.
            let _ = timeout(self.grace, copy(io, &mut sink())).await;
        }
        Ok(read)
    }

    async fn read_response<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<Response>
    where
        T: AsyncRead + Unpin + Send,
    {
        let length = read_length(io, MAX_FRAME).await?;
        let mut pieces = Buffer::default();
        while pieces.arrived() < length {
            pieces.push(read_piece(io, length - pieces.arrived()).await?);
        }
        Ok(decode(pieces)?)
    }

    async fn write_request<T>(&mut self, _: &StreamProtocol, io: &mut T, request: Incoming) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        // libp2p has one type for both directions. A request to be sent is always `Ok`.
        let request = request.map_err(io::Error::other)?;
        io.write_all(&encode(&request)?).await
    }

    async fn write_response<T>(&mut self, _: &StreamProtocol, io: &mut T, response: Response) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        io.write_all(&encode(&response)?).await
    }
}

#[cfg(test)]
#[path = "codec_tests.rs"]
mod tests;
