//! The bytes on the wire. Everything is CBOR, a binary format with the data model of JSON.

use std::io;

use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use libp2p::{StreamProtocol, request_response::Codec};
use serde::{Serialize, de::DeserializeOwned};

use crate::history::{Message, Summary};

/// We read no further than this, so a longer request or response fails to decode.
const MAX_STREAM_BYTES: u64 = 16 * 1024 * 1024;

pub(crate) fn encode(value: &impl Serialize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    ciborium::into_writer(value, &mut bytes).map_err(io::Error::other)?;
    Ok(bytes)
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    ciborium::from_reader(bytes).map_err(io::Error::other)
}

/// Tells libp2p how to read and write a round of anti-entropy. Each round has a stream of its own.
#[derive(Clone)]
pub(crate) struct SyncCodec;

impl Codec for SyncCodec {
    type Protocol = StreamProtocol;
    type Request = Summary;
    type Response = Vec<Message>;

    async fn read_request<S>(&mut self, _: &StreamProtocol, stream: &mut S) -> io::Result<Summary>
    where
        S: AsyncRead + Unpin + Send,
    {
        read_value(stream).await
    }

    async fn read_response<S>(&mut self, _: &StreamProtocol, stream: &mut S) -> io::Result<Vec<Message>>
    where
        S: AsyncRead + Unpin + Send,
    {
        read_value(stream).await
    }

    async fn write_request<S>(&mut self, _: &StreamProtocol, stream: &mut S, summary: Summary) -> io::Result<()>
    where
        S: AsyncWrite + Unpin + Send,
    {
        let bytes = encode(&summary)?;
        stream.write_all(&bytes).await
    }

    async fn write_response<S>(&mut self, _: &StreamProtocol, stream: &mut S, missing: Vec<Message>) -> io::Result<()>
    where
        S: AsyncWrite + Unpin + Send,
    {
        let bytes = encode(&missing)?;
        stream.write_all(&bytes).await
    }
}

async fn read_value<T: DeserializeOwned>(stream: impl AsyncRead + Unpin) -> io::Result<T> {
    let mut bytes = Vec::new();
    stream.take(MAX_STREAM_BYTES).read_to_end(&mut bytes).await?;
    decode(&bytes)
}
