//! The codec of the protocols whose frames are short. They are framed as in the sync protocol: a length in four bytes,
//! big-endian, followed by that many bytes of CBOR.

use std::{io, marker::PhantomData};

use futures::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use libp2p::{StreamProtocol, request_response};
use serde::{Serialize, de::DeserializeOwned};

use super::codec::{decode, encode, expect_end, read_length};

/// Reads and writes requests `Q` and responses `A` of at most `MAX` bytes. Requests may have a lower limit.
#[derive(Debug)]
pub(crate) struct ShortFrames<Q, A, const MAX: usize, const MAX_REQUEST: usize = MAX>(PhantomData<fn(Q) -> A>);

impl<Q, A, const MAX: usize, const MAX_REQUEST: usize> Default for ShortFrames<Q, A, MAX, MAX_REQUEST> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<Q, A, const MAX: usize, const MAX_REQUEST: usize> Clone for ShortFrames<Q, A, MAX, MAX_REQUEST> {
    fn clone(&self) -> Self {
        Self::default()
    }
}

async fn read<T: DeserializeOwned, S: AsyncRead + Unpin>(io: &mut S, max: usize) -> io::Result<T> {
    let mut bytes = vec![0; read_length(io, max).await?];
    io.read_exact(&mut bytes).await?;
    Ok(decode(bytes.as_slice())?)
}

impl<Q, A, const MAX: usize, const MAX_REQUEST: usize> request_response::Codec for ShortFrames<Q, A, MAX, MAX_REQUEST>
where
    Q: Serialize + DeserializeOwned + Send,
    A: Serialize + DeserializeOwned + Send,
{
    type Protocol = StreamProtocol;
    type Request = Q;
    type Response = A;

    async fn read_request<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<Q>
    where
        T: AsyncRead + Unpin + Send,
    {
        let request = read(io, MAX_REQUEST).await?;
        expect_end(io).await?;
        Ok(request)
    }

    async fn read_response<T>(&mut self, _: &StreamProtocol, io: &mut T) -> io::Result<A>
    where
        T: AsyncRead + Unpin + Send,
    {
        read(io, MAX).await
    }

    async fn write_request<T>(&mut self, _: &StreamProtocol, io: &mut T, request: Q) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        io.write_all(&encode(&request)?).await
    }

    async fn write_response<T>(&mut self, _: &StreamProtocol, io: &mut T, answer: A) -> io::Result<()>
    where
        T: AsyncWrite + Unpin + Send,
    {
        io.write_all(&encode(&answer)?).await
    }
}
