//! Downloads, whole or in ranges. A browser shows only raster images, audio and video, as their own first bytes prove;
//! all else it saves.

use std::ops::Range;

use axum::body::Body;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use distchat_client::rpc::{Problem, Room};
use distchat_node::{FileError, FileState, Key, RoomName};
use futures::stream;
use serde::Deserialize;

use crate::access::{Site, User};
use crate::lines::HexKey;

#[derive(Deserialize)]
pub(crate) struct DownloadQuery {
    room: RoomName,
    key: HexKey,
    /// Set by the page's audio and video player. A player guesses the type of any answer and would follow a playlist, so it
    /// gets a file only if the first bytes are those of audio or video.
    #[serde(default)]
    play: bool,
}

pub(crate) async fn download(
    State(site): State<Site>,
    user: User,
    Query(DownloadQuery { room, key, play }): Query<DownloadQuery>,
    request: HeaderMap,
) -> Result<Response, Problem> {
    let room = user.room(&site.web, &room)?;
    let status = room.files_among(vec![key.0]).await?.pop().ok_or(FileError::Unknown)?;
    if status.state != FileState::Held {
        return Err(FileError::NotHeld.into());
    }

    let first_bytes = room.read_file(key.0, 0).await?.0;
    let image_type = raster_type(&first_bytes);
    let player_type = playable_type(&first_bytes);
    if play && player_type.is_none() {
        return Ok((StatusCode::UNSUPPORTED_MEDIA_TYPE, "this file is neither audio nor video").into_response());
    }
    let media_type = image_type.or(player_type).unwrap_or("application/octet-stream");
    let disposition = if play || image_type.is_some() { "inline" } else { "attachment" };

    // The key serves as the ETag, because a message's file never changes.
    let etag = format!("\"{}\"", String::from(key));
    let size = status.file.size;
    let part = requested_range(&request, &etag, size);
    let is_outside_file = part.as_ref().is_some_and(Range::is_empty);
    if is_outside_file {
        let whole = [(header::CONTENT_RANGE, format!("bytes */{size}"))];
        return Ok((StatusCode::RANGE_NOT_SATISFIABLE, whole).into_response());
    }
    let code = if part.is_some() { StatusCode::PARTIAL_CONTENT } else { StatusCode::OK };
    let content_range =
        part.as_ref().map(|part| [(header::CONTENT_RANGE, format!("bytes {}-{}/{size}", part.start, part.end - 1))]);
    let range = part.unwrap_or(0..size);

    let encoded_name: String = status.file.name.bytes().map(|byte| format!("%{byte:02X}")).collect();
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (header::CONTENT_LENGTH, (range.end - range.start).to_string()),
        (header::CONTENT_DISPOSITION, format!("{disposition}; filename*=UTF-8''{encoded_name}")),
        (header::CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; style-src 'unsafe-inline'".to_owned()),
        // The file may be deleted, or disappear.
        (header::CACHE_CONTROL, "no-store".to_owned()),
        (header::ACCEPT_RANGES, "bytes".to_owned()),
        (header::ETAG, etag),
    ];
    Ok((code, content_range, headers, content(room, key.0, range, first_bytes)).into_response())
}

/// Returns `None` if the whole file is to be sent.
fn requested_range(request: &HeaderMap, etag: &str, size: u64) -> Option<Range<u64>> {
    let is_for_other_content = request.get(header::IF_RANGE).is_some_and(|known| known.as_bytes() != etag.as_bytes());
    if is_for_other_content {
        return None;
    }
    let range = request.get(header::RANGE)?.to_str().ok()?;
    byte_range(range, size)
}

/// Streams a range of a file, whose first bytes have been read already.
fn content(room: Room, key: Key, range: Range<u64>, first: Vec<u8>) -> Body {
    let already_read = (range.start == 0).then_some(first);
    Body::from_stream(stream::try_unfold(
        (room, range, already_read),
        move |(room, remaining, already_read)| async move {
            if remaining.is_empty() {
                return Ok(None);
            }
            let mut bytes = match already_read {
                Some(bytes) => bytes,
                None => room.read_file(key, remaining.start).await?.0,
            };
            bytes.truncate(usize::try_from(remaining.end - remaining.start).unwrap_or(usize::MAX));
            if bytes.is_empty() {
                return Ok(None);
            }
            let next_start = remaining.start + bytes.len() as u64;
            let next_state = (room, next_start..remaining.end, None);
            Ok::<_, Problem>(Some((bytes, next_state)))
        },
    ))
}

/// Reads a `Range` header. The range is empty if the file has none of it. Several ranges and malformed ones are
/// ignored, as RFC 9110 allows.
fn byte_range(header: &str, size: u64) -> Option<Range<u64>> {
    match header.strip_prefix("bytes=")?.trim().split_once('-')? {
        ("", suffix) => Some(size.saturating_sub(suffix.parse().ok()?)..size),
        (first, "") => Some(first.parse().ok()?..size),
        (first, last) => {
            let first: u64 = first.parse().ok()?;
            let last: u64 = last.parse().ok()?;
            let end = size.min(last.saturating_add(1));
            if first <= last { Some(first..end) } else { None }
        }
    }
}

fn raster_type(start: &[u8]) -> Option<&'static str> {
    match start {
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}

fn playable_type(start: &[u8]) -> Option<&'static str> {
    match start {
        // An ID3 tag, or the header of an MP3 frame.
        [b'I', b'D', b'3', 2..=4, ..] | [0xff, 0xe2 | 0xe3 | 0xf2 | 0xf3 | 0xfa | 0xfb, ..] => Some("audio/mpeg"),
        // The header of an ADTS frame.
        [0xff, 0xf1 | 0xf9, ..] => Some("audio/aac"),
        [b'f', b'L', b'a', b'C', ..] => Some("audio/flac"),
        [b'O', b'g', b'g', b'S', 0, ..] => Some("audio/ogg"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'A', b'V', b'E', ..] => Some("audio/wav"),
        [0x1a, 0x45, 0xdf, 0xa3, ..] => Some("video/webm"),
        // The zeros are the start of a small length, so no text looks like this.
        [0, 0, _, _, b'f', b't', b'y', b'p', brand @ ..] => match brand {
            [b'M', b'4', b'A' | b'B', ..] => Some("audio/mp4"),
            [b'q', b't', ..] => Some("video/quicktime"),
            // Still images in the same container: HEIF and AVIF.
            [b'h', b'e', ..] | [b'm', b'i' | b's', b'f', ..] | [b'a', b'v', b'i', ..] => None,
            _ => Some("video/mp4"),
        },
        _ => None,
    }
}
