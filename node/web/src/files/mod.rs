//! Uploads and downloads.

mod download;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use distchat_client::features::files::photo::{PositionFilter, unchecked_warning};
use distchat_client::features::files::{blocking, secrets};
use distchat_client::rpc::{Bytes, Problem, Room, UPLOAD_PART};
use distchat_node::{AuthorId, Code, FileError, RoomName};
use futures::{StreamExt, TryFutureExt};
use serde::Deserialize;
use tokio::sync::OnceCell;

pub(super) use self::download::download;
use super::access::{Site, User, forbidden};
use super::guests::MAX_UPLOAD;
use super::lines::HexKey;
use super::lock;
use super::submit::check_partner;

/// After how long without a byte an upload is given up.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// How many tokens of uploads are kept.
const MAX_RECENT_UPLOADS: usize = 4096;

#[derive(Deserialize)]
pub(super) struct UploadQuery {
    room: RoomName,
    name: String,
    #[serde(default)]
    caption: String,
    /// Whether a photo or a video keeps its GPS position. A guest's upload never does.
    #[serde(default)]
    keep_position: bool,
    /// Whether the user has agreed to a position that cannot be removed. Otherwise the upload is refused, and the page asks.
    #[serde(default)]
    accept_position: bool,
    /// A random number. An upload that is repeated with it, because the answer was lost, is shared once.
    token: Option<u64>,
    /// Whom the user has meant by a conversation's alias.
    partner: Option<AuthorId>,
    /// The line that the file answers. Only for the owner.
    to: Option<HexKey>,
}

/// The newest uploads that have a token.
#[derive(Default)]
pub(super) struct Uploads {
    recent: Mutex<VecDeque<RecentUpload>>,
}

struct RecentUpload {
    author: AuthorId,
    token: u64,
    shared: Arc<OnceCell<()>>,
}

impl Uploads {
    /// Returns the cell that is set once the upload's file is shared.
    fn cell(&self, author: AuthorId, token: u64) -> Arc<OnceCell<()>> {
        let mut uploads = lock(&self.recent);
        if let Some(upload) = uploads.iter().find(|upload| upload.author == author && upload.token == token) {
            return Arc::clone(&upload.shared);
        }
        let cell = Arc::<OnceCell<()>>::default();
        uploads.truncate(MAX_RECENT_UPLOADS - 1);
        uploads.push_front(RecentUpload { author, token, shared: Arc::clone(&cell) });
        cell
    }
}

pub(super) async fn upload(
    State(site): State<Site>,
    user: User,
    Query(query): Query<UploadQuery>,
    headers: HeaderMap,
    body: Body,
) -> Result<StatusCode, Problem> {
    let UploadQuery { room, name, caption, keep_position, accept_position, token, partner, to } = query;
    let room = user.room(&site.web, &room)?;
    // HTTP ends the body at this length, so no more than the checked size can arrive.
    let size = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    let size: u64 = size.ok_or_else(|| Problem::new(Code::Usage, "an upload needs a Content-Length"))?;
    if let Some(guest) = user.guest() {
        if to.is_some() {
            return Err(forbidden());
        }
        if size > MAX_UPLOAD {
            return Err(FileError::TooLarge(MAX_UPLOAD).into());
        }
        guest.charge_post()?;
    } else {
        check_partner(&site.web, room.name(), partner).await?;
        // The owner must not share the profile's own secrets by mistake.
        let profile = site.web.node.directory().map(ToOwned::to_owned);
        let name = name.clone();
        blocking(move || secrets::check_upload(profile.as_deref(), &name, size)).await?;
    }

    let shared = match token {
        Some(token) => site.web.uploads.cell(user.author(&site.web), token),
        // Without a token, no other attempt shares this cell.
        None => Arc::default(),
    };
    // A task of its own ends the upload even if the browser goes away.
    let sharing = tokio::spawn(async move {
        let unchecked = Problem::new(Code::PositionUnchecked, unchecked_warning(&name));
        let upload = room.begin_upload(name, caption, size).await?;
        let must_filter = !keep_position || user.guest().is_some();
        let filter = must_filter.then(PositionFilter::default);
        let failure: Option<Problem> = match Box::pin(receive(&room, upload, body, size, filter)).await {
            Err(problem) => Some(problem),
            Ok(is_unchecked) if is_unchecked && !accept_position => Some(unchecked),
            Ok(_) if user.dismissal().is_cancelled() => Some(FileError::Cancelled.into()),
            Ok(_) => None,
        };
        if let Some(problem) = failure {
            room.client().drop_upload(upload).await?;
            return Err(problem);
        }
        share_once(&room, &user, upload, to, &shared).await
    });
    sharing.await.map_err(|error| Problem::new(Code::Crashed, error.to_string()))??;
    Ok(StatusCode::NO_CONTENT)
}

/// Shares a complete upload, or drops it if another attempt has set `shared`.
async fn share_once(
    room: &Room,
    user: &User,
    upload: u32,
    to: Option<HexKey>,
    shared: &OnceCell<()>,
) -> Result<(), Problem> {
    if user.guest().is_none() {
        distchat_client::execute::profile::take_login_name(room).await?;
    }
    // The cell calls `share` only if no other attempt has succeeded, and waits for one that is under way.
    let mut is_repeat = true;
    let share = || {
        is_repeat = false;
        let sharing = match to {
            Some(HexKey(to)) => room.client().share_upload_in_thread(upload, to),
            None => room.client().share_upload(upload, user.guest_id()),
        };
        sharing.map_ok(drop)
    };
    shared.get_or_try_init(share).await?;
    if is_repeat { room.client().drop_upload(upload).await } else { Ok(()) }
}

/// Passes the body to the node in parts. Returns whether the filter may have left a GPS position in the file.
async fn receive(
    room: &Room,
    upload: u32,
    body: Body,
    size: u64,
    mut filter: Option<PositionFilter>,
) -> Result<bool, Problem> {
    let mut body = body.into_data_stream();
    let mut part = Vec::new();
    let mut bytes_left = size;
    let mut is_first = true;
    while bytes_left > 0 {
        let Ok(Some(Ok(bytes))) = tokio::time::timeout(IDLE_TIMEOUT, body.next()).await else {
            return Err(Problem::new(Code::Interrupted, "the upload was interrupted"));
        };
        bytes_left = bytes_left.saturating_sub(bytes.len() as u64);
        // The filter moves to a blocking thread, and comes back with the result.
        match filter.take() {
            Some(mut active_filter) => {
                (filter, part) = blocking(move || {
                    part.extend(active_filter.push(&bytes));
                    if bytes_left == 0 {
                        part.extend(active_filter.finish());
                    }
                    Ok((Some(active_filter), part))
                })
                .await?;
            }
            None => part.extend_from_slice(&bytes),
        }
        while part.len() >= UPLOAD_PART || (bytes_left == 0 && !part.is_empty()) {
            if is_first {
                is_first = false;
                secrets::check_start("this file", &part)?;
            }
            let rest = part.split_off(part.len().min(UPLOAD_PART));
            room.client().write_upload(upload, Bytes(part)).await?;
            part = rest;
        }
    }
    Ok(filter.is_some_and(|filter| filter.findings().is_unchecked))
}
