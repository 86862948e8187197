//! The network's end of the file protocol: its codec, and the queues between it and the file service.

use std::io;

use distchat_crdt::file::wire::{HEADER_LEN, REQUEST_LEN, Request, Response};
use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use libp2p::{StreamProtocol, request_response};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

/// How many requests a node has under way to one peer.
pub(crate) const REQUESTS_PER_PEER: usize = 16;
/// The transport ends a connection if one write takes too long. On a slow network, that of a whole response would.
const MAX_WRITE_LEN: usize = 64 * 1024;

/// A request of a peer that has entered the room. Dropping `reply` answers "busy".
#[derive(Debug)]
pub(crate) struct FileRequest {
    pub(crate) request: Request,
    pub(crate) reply: oneshot::Sender<FileReply>,
}

#[derive(Debug)]
pub(crate) struct FileReply {
    pub(crate) response: Response,
    /// The response's share of the memory for serving, which is free again once it is written.
    pub(crate) memory: Option<OwnedSemaphorePermit>,
}

impl From<Response> for FileReply {
    fn from(response: Response) -> Self {
        Self { response, memory: None }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct FileCodec;

fn malformed() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a malformed frame of the file protocol")
}

impl request_response::Codec for FileCodec {
    type Protocol = StreamProtocol;
    type Request = Request;
    type Response = FileReply;

    async fn read_request<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<Request>
    where
        T: AsyncRead + Unpin + Send,
    {
        // One byte more, to notice trailing data.
        let mut bytes = Vec::new();
        io.take(REQUEST_LEN as u64 + 1).read_to_end(&mut bytes).await?;
        Request::decode(&bytes).ok_or_else(malformed)
    }

    async fn read_response<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<FileReply>
    where
        T: AsyncRead + Unpin + Send,
    {
        let mut header = [0; HEADER_LEN];
        io.read_exact(&mut header).await?;
        let mut payload = vec![0; Response::payload_len(header).ok_or_else(malformed)?];
        io.read_exact(&mut payload).await?;
        Response::decode(header, payload).map(FileReply::from).ok_or_else(malformed)
    }

    async fn write_request<T>(&mut self, _: &StreamProtocol, io: &mut T, request: Request) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        io.write_all(&request.encode()).await
    }

    async fn write_response<T>(&mut self, _: &StreamProtocol, io: &mut T, reply: FileReply) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        let (header, payload) = reply.response.encode();
        io.write_all(&header).await?;
        for part in payload.chunks(MAX_WRITE_LEN) {
            io.write_all(part).await?;
        }
        // Only now may another response use this memory.
        drop(reply.memory);
        Ok(())
    }
}
