//! Uploads and downloads.

mod download;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use distchat_client::files::photo::{PositionFilter, unchecked_warning};
use distchat_client::files::{blocking, secrets};
use distchat_client::rpc::{Bytes, Problem, Room, UPLOAD_PART};
use distchat_node::{AuthorId, FileError, RoomName};
use futures::StreamExt;
use serde::Deserialize;
use tokio::sync::OnceCell;

pub(super) use self::download::download;
use super::access::{Site, User};
use super::guests::MAX_UPLOAD;
use super::lock;
use super::submit::check_partner;

/// After how long without a byte an upload is given up.
const PATIENCE: Duration = Duration::from_secs(60);
/// How many tokens of uploads are kept.
const REMEMBERED: usize = 4096;

#[derive(Deserialize)]
pub(super) struct Offered {
    room: RoomName,
    name: String,
    #[serde(default)]
    caption: String,
    /// Whether a photo or a video loses its GPS position. That of a guest always does.
    #[serde(default)]
    remove_position: bool,
    /// Whether a file that may keep its position is refused, so that the page can ask.
    #[serde(default)]
    check_position: bool,
    /// A random number. An upload that is repeated with it, because the answer was lost, is shared once.
    token: Option<u64>,
    /// Whom the user has meant by a conversation's alias.
    partner: Option<AuthorId>,
}

/// The newest uploads by author and token. A cell is set once its file is shared.
#[derive(Default)]
pub(super) struct Uploads(Mutex<VecDeque<(UploadId, Arc<OnceCell<()>>)>>);

type UploadId = (AuthorId, u64);

impl Uploads {
    fn cell(&self, id: UploadId) -> Arc<OnceCell<()>> {
        let mut uploads = lock(&self.0);
        if let Some((_, cell)) = uploads.iter().find(|(each, _)| *each == id) {
            return Arc::clone(cell);
        }
        let cell = Arc::<OnceCell<()>>::default();
        uploads.truncate(REMEMBERED - 1);
        uploads.push_front((id, Arc::clone(&cell)));
        cell
    }
}

pub(super) async fn upload(
    State(site): State<Site>,
    user: User,
    Query(Offered { room, name, caption, remove_position, check_position, token, partner }): Query<Offered>,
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
        check_partner(&site.web, room.name(), partner).await?;
        let (profile, name) = (site.web.node.directory().map(ToOwned::to_owned), name.clone());
        blocking(move || secrets::check_upload(profile.as_deref(), &name, size)).await?;
    }
    let shared = token.map(|token| site.web.uploads.cell((user.author(&site.web), token))).unwrap_or_default();
    // A task of its own ends the upload even if the browser goes away.
    let sharing = tokio::spawn(async move {
        let unchecked = Problem::new("position-unchecked", unchecked_warning(&name));
        let upload = room.begin_upload(name, caption, size).await?;
        let filter = (remove_position || user.guest().is_some()).then(PositionFilter::default);
        let received = Box::pin(receive(&room, upload, body, size, filter)).await;
        let received =
            received.and_then(|is_unchecked| if is_unchecked && check_position { Err(unchecked) } else { Ok(()) });
        if received.is_err() || user.dismissal().is_cancelled() {
            room.client().drop_upload(upload).await?;
            return received.and(Err(FileError::Cancelled.into()));
        }
        if user.guest().is_none() {
            distchat_client::profile::take_login_name(&room).await?;
        }
        let mut is_repeat = true;
        let share = || {
            is_repeat = false;
            Box::pin(async { room.client().share_upload(upload, user.guest_id()).await.map(drop) })
        };
        shared.get_or_try_init(share).await?;
        if is_repeat { room.client().drop_upload(upload).await } else { Ok(()) }
    });
    sharing.await.map_err(|error| Problem::new("crashed", error.to_string()))?.map(|()| StatusCode::NO_CONTENT)
}

/// Returns whether the filter may have left a position.
async fn receive(
    room: &Room,
    upload: u32,
    body: Body,
    size: u64,
    mut filter: Option<PositionFilter>,
) -> Result<bool, Problem> {
    let (mut body, mut part, mut left) = (body.into_data_stream(), Vec::new(), size);
    let mut is_first = true;
    while left > 0 {
        let bytes = tokio::time::timeout(PATIENCE, body.next()).await.ok().flatten().and_then(Result::ok);
        let bytes = bytes.ok_or_else(|| Problem::new("interrupted", "the upload was interrupted"))?;
        left = left.saturating_sub(bytes.len() as u64);
        match filter.take() {
            Some(mut moved) => {
                (filter, part) = blocking(move || {
                    part.extend(moved.push(&bytes));
                    part.extend(if left == 0 { moved.finish() } else { Vec::new() });
                    Ok((Some(moved), part))
                })
                .await?;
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
    Ok(filter.is_some_and(|filter| filter.findings().is_unchecked))
}
