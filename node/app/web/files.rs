//! Uploads and downloads. A browser shows only raster images, as their own first bytes prove; all else it saves.

use std::time::Duration;

use axum::body::Body;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use distchat_node::{FileError, FileState, RoomName};
use futures::{StreamExt, stream};
use serde::Deserialize;

use super::access::{Site, User};
use super::guests::MAX_UPLOAD;
use super::lines::HexKey;
use crate::client::files::{blocking, secrets};
use crate::client::rpc::{Bytes, Problem, Room, UPLOAD_PART};
use crate::photo::PositionFilter;

/// After how long without a byte an upload is given up.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Deserialize)]
pub(super) struct Offered {
    room: RoomName,
    name: String,
    #[serde(default)]
    caption: String,
    /// Whether a JPEG loses its GPS position. That of a guest always does.
    #[serde(default)]
    remove_position: bool,
}

#[derive(Deserialize)]
pub(super) struct Wanted {
    room: RoomName,
    key: HexKey,
}

pub(super) async fn upload(
    State(site): State<Site>,
    user: User,
    Query(Offered { room, name, caption, remove_position }): Query<Offered>,
    headers: HeaderMap,
    body: Body,
) -> Result<StatusCode, Problem> {
    let room = user.room(&site.web, &room)?;
    // HTTP ends the body at this length, so it is also the limit.
    let size = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    let size: u64 = size.ok_or_else(|| Problem::new("usage", "an upload needs a Content-Length"))?;
    if let Some(guest) = user.guest() {
        if size > MAX_UPLOAD {
            return Err(FileError::TooLarge(MAX_UPLOAD).into());
        }
        guest.admit_post()?;
    } else {
        let (profile, name) = (site.web.node.directory().map(ToOwned::to_owned), name.clone());
        blocking(move || secrets::check_upload(profile.as_deref(), &name, size)).await?;
    }
    // A task of its own ends the upload even if the browser goes away.
    let sharing = tokio::spawn(async move {
        let upload = room.begin_upload(name, caption, size).await?;
        let filter = (remove_position || user.guest().is_some()).then(PositionFilter::default);
        let received = Box::pin(receive(&room, upload, body, size, filter)).await;
        if received.is_err() || user.guest().is_some_and(|guest| guest.removed.is_cancelled()) {
            room.client().drop_upload(upload).await?;
            return received.and(Err(FileError::Cancelled.into()));
        }
        room.client().share_upload(upload, user.guest_id()).await.map(drop)
    });
    sharing.await.map_err(|error| Problem::new("crashed", error.to_string()))?.map(|()| StatusCode::NO_CONTENT)
}

async fn receive(
    room: &Room,
    upload: u32,
    body: Body,
    size: u64,
    mut filter: Option<PositionFilter>,
) -> Result<(), Problem> {
    let (mut body, mut part, mut left) = (body.into_data_stream(), Vec::new(), size);
    let mut is_first = true;
    while left > 0 {
        let bytes = tokio::time::timeout(PATIENCE, body.next()).await.ok().flatten().and_then(Result::ok);
        let bytes = bytes.ok_or_else(|| Problem::new("interrupted", "the upload was interrupted"))?;
        left = left.saturating_sub(bytes.len() as u64);
        match &mut filter {
            Some(filter) => {
                part.extend(filter.push(&bytes));
                part.extend(if left == 0 { filter.finish() } else { Vec::new() });
            }
            None => part.extend_from_slice(&bytes),
        }
        while part.len() >= UPLOAD_PART || (left == 0 && !part.is_empty()) {
            if std::mem::take(&mut is_first) {
                secrets::check_start("this file", &part)?;
            }
            let rest = part.split_off(part.len().min(UPLOAD_PART));
            room.client().write_upload(upload, Bytes(std::mem::replace(&mut part, rest))).await?;
        }
    }
    Ok(())
}

pub(super) async fn download(
    State(site): State<Site>,
    user: User,
    Query(Wanted { room, key }): Query<Wanted>,
) -> Result<Response, Problem> {
    let room = user.room(&site.web, &room)?;
    let status = room.files_among(vec![key.0]).await?.pop().ok_or(FileError::Unknown)?;
    if status.state != FileState::Held {
        return Err(FileError::NotHeld.into());
    }
    let first = room.read_file(key.0, 0).await?.0;
    let (media_type, how) =
        raster_type(&first).map_or(("application/octet-stream", "attachment"), |image| (image, "inline"));
    let name: String = status.file.name.bytes().map(|byte| format!("%{byte:02X}")).collect();
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (header::CONTENT_LENGTH, status.file.size.to_string()),
        (header::CONTENT_DISPOSITION, format!("{how}; filename*=UTF-8''{name}")),
        (header::CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; style-src 'unsafe-inline'".to_owned()),
        (header::CACHE_CONTROL, "private, max-age=600".to_owned()),
    ];
    let rest = stream::try_unfold((room, first.len() as u64), move |(room, done)| async move {
        let bytes = room.read_file(key.0, done).await?.0;
        let done = done + bytes.len() as u64;
        Ok::<_, Problem>((!bytes.is_empty()).then_some((bytes, (room, done))))
    });
    Ok((headers, Body::from_stream(stream::iter([Ok(first)]).chain(rest))).into_response())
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
