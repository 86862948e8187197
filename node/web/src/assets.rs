//! The page's own files, compressed and cached. They contain no data, so they need no login.
//!
//! `index.html` names the others under `assets/VERSION/`, where a browser keeps them for good.

mod script;

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::sync::LazyLock;

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use flate2::{Compression, write::GzEncoder};

macro_rules! sources {
    ($($name:literal,)+) => { &[$(($name, include_bytes!(concat!("../page/", $name)))),+] };
}

type Sources = &'static [(&'static str, &'static [u8])];

/// The style sheets are served as one, `style.css`, in this order.
pub(super) const SOURCES: Sources = sources![
    "base.css",
    "dialogs.css",
    "frame.css",
    "typing.css",
    "composer/completion.css",
    "composer/composer.css",
    "composer/picker.css",
    "files/files.css",
    "panels/network.css",
    "panels/remote.css",
    "teams/teams.css",
    "panels/welcome.css",
    "transcript/markup.css",
    "transcript/transcript.css",
    "lists/lists.css",
    "attention/guest-replies.js",
    "attention/inbox.js",
    "attention/lobby.js",
    "attention/notifier.js",
    "attention/notify.js",
    "attention/positions.js",
    "attention/thread-marks.js",
    "back.js",
    "buttons.js",
    "chat.js",
    "composer/completion.js",
    "composer/commands.js",
    "composer/composer.js",
    "composer/contexts.js",
    "composer/drafts.js",
    "composer/html-code.js",
    "composer/html-document.js",
    "composer/html-lists.js",
    "composer/html-styles.js",
    "composer/html-text.js",
    "composer/outbox.js",
    "composer/paste.js",
    "composer/picker.js",
    "composer/reply.js",
    "composer/secrets.js",
    "composer/target.js",
    "composer/vocabulary.js",
    "connection.js",
    "controls.js",
    "cover.js",
    "dialogs.js",
    "dom.js",
    "files/file.js",
    "files/listed.js",
    "files/media.js",
    "files/preview.js",
    "files/recorder.js",
    "files/send.js",
    "files/uploads.js",
    "files/viewer.js",
    "icon.svg",
    "index.html",
    "install/app.webmanifest",
    "install/icon-180.png",
    "install/icon-192.png",
    "install/icon-512.png",
    "install/sign-in.js",
    "links.js",
    "lists/hits.js",
    "lists/inbox.js",
    "lists/panel.js",
    "lists/room.js",
    "lists/search.js",
    "lists/thread.js",
    "login.js",
    "main.js",
    "menu.js",
    "notices.js",
    "panels/account.js",
    "panels/alerts.js",
    "panels/audiences.js",
    "panels/backup.js",
    "panels/desktop.js",
    "panels/devices.js",
    "panels/drawers.js",
    "panels/guests.js",
    "panels/header.js",
    "panels/hint.js",
    "panels/hooks.js",
    "panels/join.js",
    "panels/link.js",
    "panels/moderation.js",
    "panels/no-room.js",
    "panels/own-name.js",
    "panels/network.js",
    "panels/phone.js",
    "panels/room-menu.js",
    "panels/settings.js",
    "panels/sidebar.js",
    "panels/switcher.js",
    "seal.js",
    "sender.js",
    "people/add.js",
    "people/colours.js",
    "people/former.js",
    "people/invite.js",
    "people/known.js",
    "people/members.js",
    "people/names.js",
    "people/person.js",
    "people/picker.js",
    "people/waiting.js",
    "people/write.js",
    "symbols.js",
    "teams/banners.js",
    "teams/command-dialog.js",
    "teams/dialog.js",
    "teams/export.js",
    "teams/fields.js",
    "teams/invitations.js",
    "teams/list.js",
    "teams/lock.js",
    "teams/members.js",
    "teams/rename.js",
    "teams/rooms.js",
    "teams/settings.js",
    "teams/start.js",
    "theme.js",
    "transcript/address.js",
    "transcript/catch-up.js",
    "transcript/folding.js",
    "transcript/line.js",
    "transcript/markup.js",
    "transcript/reactions.js",
    "transcript/reactors.js",
    "transcript/room-links.js",
    "transcript/selection.js",
    "transcript/thread-row.js",
    "transcript/toolbar.js",
    "transcript/transcript.js",
    "transcript/viewport.js",
    "typing.js",
    "update.js",
    "words.js",
];

pub(super) const LAB_SOURCES: Sources = sources![
    "base.css",
    "cover.js",
    "dom.js",
    "icon.svg",
    "theme.js",
    "lab/index.html",
    "lab/inspector.js",
    "lab/lab.css",
    "lab/main.js",
    "lab/panels.js",
    "lab/player.js",
    "lab/stage.js",
];

struct Asset {
    plain: Bytes,
    gzip: Option<Bytes>,
}

pub(super) struct Assets {
    /// A hash of all sources.
    pub(super) version: String,
    by_name: BTreeMap<&'static str, Asset>,
}

/// The first use compresses the assets, and so blocks.
pub(super) static ASSETS: LazyLock<Assets> = LazyLock::new(|| bundle(SOURCES, "index.html", "main.js"));
pub(super) static LAB_ASSETS: LazyLock<Assets> = LazyLock::new(|| bundle(LAB_SOURCES, "lab/index.html", "lab/main.js"));

/// The modules are served as one script, under the name of the `entry` module.
fn bundle(sources: Sources, index: &str, entry: &'static str) -> Assets {
    let index = text_of(sources, index);
    let mut contents = BTreeMap::<_, Vec<u8>>::new();
    let mut modules = Vec::new();
    for &(name, bytes) in sources {
        if name.ends_with(".js") {
            modules.push((name, text_of(sources, name)));
        } else {
            let served_name = if name.ends_with(".css") { "style.css" } else { name };
            contents.entry(served_name).or_default().extend(bytes);
        }
    }
    contents.insert(entry, script::join(&modules, entry).into());

    let mut hasher = DefaultHasher::new();
    contents.hash(&mut hasher);
    let version = format!("{:016x}", hasher.finish());
    let index = index.replace("{assets}", &format!("assets/{version}")).replace("{retry}", &inline_script());
    contents.insert("index.html", index.into());
    let asset = |plain: Vec<u8>| Asset { gzip: compress(&plain).map(Bytes::from), plain: plain.into() };
    Assets { version, by_name: contents.into_iter().map(|(name, plain)| (name, asset(plain))).collect() }
}

/// Returns the one script within `index.html`, with the line ends that a browser reads.
pub(super) fn inline_script() -> String {
    include_str!("../page/retry.js").replace('\r', "")
}

fn text_of(sources: Sources, name: &str) -> &'static str {
    match sources.iter().find(|(source_name, _)| *source_name == name) {
        Some((_, bytes)) => str::from_utf8(bytes).unwrap_or_default(),
        None => "",
    }
}

/// Returns `None` if compression saves nothing.
fn compress(plain: &[u8]) -> Option<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(plain).ok()?;
    let gzip = encoder.finish().ok()?;
    if gzip.len() < plain.len() { Some(gzip) } else { None }
}

pub(super) async fn serve(uri: Uri, request: HeaderMap) -> Response {
    ASSETS.serve(&uri, &request)
}

impl Assets {
    pub(super) fn serve(&self, uri: &Uri, request: &HeaderMap) -> Response {
        let path = uri.path().trim_start_matches('/');
        let versioned =
            path.strip_prefix("assets/").and_then(|rest| rest.strip_prefix(&self.version)?.strip_prefix('/'));
        let name = versioned.unwrap_or(if path.is_empty() { "index.html" } else { path });
        let Some(asset) = self.by_name.get(name) else { return StatusCode::NOT_FOUND.into_response() };
        let media_type = match name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("png") => "image/png",
            Some("webmanifest") => "application/manifest+json",
            Some("svg") => "image/svg+xml",
            _ => "text/javascript; charset=utf-8",
        };
        // Only versioned files are cached. The URL of the page itself may have a token in it.
        let caching = if versioned.is_some() { "max-age=31536000, immutable" } else { "no-store" };
        let headers =
            [(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, caching), (header::VARY, "accept-encoding")];
        match &asset.gzip {
            Some(gzip) if accepts_gzip(request) => {
                (headers, [(header::CONTENT_ENCODING, "gzip")], gzip.clone()).into_response()
            }
            _ => (headers, asset.plain.clone()).into_response(),
        }
    }
}

fn accepts_gzip(request: &HeaderMap) -> bool {
    let codings = request.get(header::ACCEPT_ENCODING).and_then(|value| value.to_str().ok()).unwrap_or_default();
    codings.split(',').any(|coding| {
        let (name, parameter) = coding.split_once(';').unwrap_or((coding, ""));
        let is_accepted = match parameter.trim().strip_prefix("q=") {
            Some(weight) => weight.parse::<f32>().is_ok_and(|weight| weight > 0.0),
            None => true,
        };
        name.trim() == "gzip" && is_accepted
    })
}
