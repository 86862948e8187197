//! The status bar.

use distchat_client::base::clock;
use distchat_client::base::escape::visible;
use distchat_client::base::room_kind::RoomKind;
use distchat_client::execute::profile;
use distchat_client::features::catch_up::MIN_REPORTED_BACKLOG;
use distchat_client::features::nearby;
use distchat_client::features::private::report::trust;
use distchat_client::model::report;
use distchat_node::{RelayState, RoomRef, RoomState, Standing, SyncState, Trust};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use super::{App, room_labels};
use crate::room::RoomView;
use crate::theme::Theme;

/// How many columns the name of another room may take.
const OTHER_ROOM_WIDTH: usize = 16;
/// How many of the joined rooms that are not open are named.
const MAX_NAMED_ROOMS: usize = 5;

/// Returns the status bar. On a narrow screen it also shows unread messages in other rooms.
pub(super) fn line(app: &App, narrow: bool, with_audience: bool) -> Line<'static> {
    let mut spans = vec![Span::raw(" ")];
    let mut say = |text: String, style| {
        if spans.len() > 1 {
            spans.push(Span::raw(" · "));
        }
        spans.push(Span::styled(text, style));
    };
    let theme = &app.theme;
    let plain = Style::new();
    if with_audience && let Some(room) = app.room() {
        let Audience { word, style, .. } = audience(app, room);
        say(word.to_owned(), style);
    }
    if let Some(target) = app.describe_target() {
        say(target, theme.strong);
    }
    if app.is_quitting {
        say("leaving once somebody else has your messages".to_owned(), theme.warning);
    }
    if let Some(room) = app.room() {
        if narrow {
            for other in app.rooms.iter().filter(|other| other.name != room.name && other.has_news()) {
                let style = if other.mentions > 0 { theme.mention } else { theme.unread };
                let label = room_labels::of_room(app, &other.name, OTHER_ROOM_WIDTH);
                say(format!("{label} {}", news(other)), style);
            }
        }
        if room.is_silenced() {
            say("silenced".to_owned(), plain);
        }
        if app.node.is_offline {
            say("offline".to_owned(), theme.warning);
        } else {
            room_state(room, app.typists(), theme, &mut say);
        }
    }
    if app.node.is_tracing {
        say("tracing".to_owned(), plain);
    }
    if let Some(offset_ms) = app.node.clock_offset_ms {
        let direction = if offset_ms < 0 { "behind" } else { "ahead" };
        say(format!("clock {} {direction}", clock::about(offset_ms.unsigned_abs())), theme.error);
    }
    Line::from(spans)
}

/// Who can read a room.
pub(super) struct Audience {
    /// For the status bar, if there is no space for the description.
    word: &'static str,
    pub(super) description: String,
    pub(super) style: Style,
}

pub(super) fn audience(app: &App, room: &RoomView) -> Audience {
    let theme = &app.theme;
    let plain = Style::new();
    let contact = app.node.contacts.iter().find(|contact| contact.room == room.name);
    if app.node.teams.kind(&room.name) == RoomKind::Group {
        return Audience { word: "group", description: "group message".to_owned(), style: theme.good };
    }
    let is_for_team = app.node.teams.kind(&room.name) == RoomKind::TeamOpen;
    match (room.name.to_ref(), contact) {
        (RoomRef::Public(_), _) => {
            Audience { word: "public", description: "open to this network".to_owned(), style: plain }
        }
        (RoomRef::Private(_) | RoomRef::Secret, _) => match app.node.state.lifetime(&room.name) {
            // A team's room may have brought older messages along, which stay.
            Some(lifetime) if is_for_team => Audience {
                word: "disappearing",
                description: format!("team, new messages disappear after {lifetime}"),
                style: theme.good,
            },
            Some(lifetime) => Audience {
                word: "disappearing",
                description: format!("private, disappears after {lifetime}"),
                style: theme.good,
            },
            None if is_for_team => Audience { word: "team", description: "team".to_owned(), style: theme.good },
            None => Audience { word: "private", description: "private".to_owned(), style: theme.good },
        },
        (RoomRef::Direct(_), None) => {
            Audience { word: "direct", description: "direct messages".to_owned(), style: theme.good }
        }
        (RoomRef::Direct(_), Some(partner)) if partner.standing == Standing::Request => {
            Audience { word: "request", description: "request: /accept or /block".to_owned(), style: theme.warning }
        }
        (RoomRef::Direct(_), Some(partner)) => {
            let style = if partner.trust == Trust::Mismatch { theme.error } else { theme.good };
            Audience {
                word: "direct",
                description: format!("direct with {}, {}", partner.author.short(), trust(partner.trust)),
                style,
            }
        }
    }
}

/// Passes each part of the status bar that describes the room to `say`.
fn room_state(room: &RoomView, typists: Option<String>, theme: &Theme, say: &mut impl FnMut(String, Style)) {
    let plain = Style::new();
    let Some(info) = &room.info else { return say("opening".to_owned(), plain) };
    if info.state == RoomState::Failed {
        return say("this room has failed: /restart".to_owned(), theme.error);
    }
    if info.state == RoomState::Paused {
        say("paused: no new messages".to_owned(), theme.error);
    }
    let has_backlog =
        matches!(info.sync, SyncState::CatchingUp { held, of } if of.saturating_sub(held) > MIN_REPORTED_BACKLOG);
    match info.sync {
        SyncState::Alone if room.name.is_conversation() && info.messages == 0 => {
            say("nothing sent yet".to_owned(), plain)
        }
        SyncState::Alone if room.name.is_conversation() => say("not reachable".to_owned(), theme.warning),
        SyncState::Alone => match relay_state(room) {
            None => say("alone".to_owned(), theme.warning),
            Some(RelayState::Connected) => say("relay connected, nobody else online".to_owned(), plain),
            Some(RelayState::Connecting) => say("connecting to the relay".to_owned(), plain),
            Some(_) => say("cut off from the relay: /via".to_owned(), theme.warning),
        },
        SyncState::Comparing => say(online(room), plain),
        SyncState::CatchingUp { held, of } if has_backlog => {
            say(online(room), plain);
            say(format!("catching up {} of {}", thousands(held), thousands(of)), theme.warning);
        }
        SyncState::CatchingUp { .. } | SyncState::InSync => {
            say(online(room), plain);
            say("in sync".to_owned(), theme.good);
        }
    }
    // The count of a long catch-up says more.
    if info.missing > 0 && !has_backlog {
        say(format!("at least {} missing", thousands(info.missing)), theme.warning);
    }
    if let Some(typists) = typists {
        say(typists, plain);
    }
}

fn relay_state(room: &RoomView) -> Option<RelayState> {
    let relays = room.relays.as_ref()?;
    relays.iter().find(|relay| relay.room == room.name).map(|relay| relay.state)
}

/// Counts people, as the list of members does. The user is one of them, on however many computers.
fn online(room: &RoomView) -> String {
    match room.names.members().iter().filter(|member| member.online).count() {
        _ if room.names.members().is_empty() => "online".to_owned(),
        count if room.may_miss_members => format!("at least {count} online"),
        0 | 1 => "only you online".to_owned(),
        count => format!("{count} online"),
    }
}

/// Tells a user without a name how they will appear. If their first message would publish their login name, this hint
/// stays even after the other hints are dismissed.
pub(super) fn greeting(app: &App) -> Option<String> {
    let info = app.room()?.info.as_ref()?;
    let is_nameless = info.nick.is_none() && app.node.state.nick.is_none();
    let would_publish_login_name = app.hints.login.is_some();
    let is_due = app.hints.are_shown() || would_publish_login_name;
    if !is_nameless || !is_due {
        return None;
    }
    let notice = profile::name_notice(app.hints.login.as_deref(), app.own);
    Some(visible(&notice).into_owned())
}

/// Returns the user's name, or the one that their first message will get, if somebody who is online here has it, too.
pub(super) fn taken_name(app: &App) -> Option<&str> {
    let room = app.room()?;
    let chosen = room.info.as_ref()?.nick.as_deref().or(app.node.state.nick.as_deref());
    let name = chosen.or(app.hints.login.as_deref())?;
    let is_taken = room.names.lookalikes(app.own, name).iter().any(|member| member.online);
    let is_known = app.hints.kept_name.as_deref() == Some(name);
    (is_taken && !is_known).then_some(name)
}

/// Says at the start which joined rooms are not open.
pub(super) fn closed_rooms(app: &App) -> Option<String> {
    let closed = &app.hints.closed_rooms;
    let first = closed.first().filter(|_| app.hints.are_shown())?;
    let mut names: Vec<String> = closed.iter().take(MAX_NAMED_ROOMS).map(ToString::to_string).collect();
    if closed.len() > MAX_NAMED_ROOMS {
        names.push(format!("{} more", closed.len() - MAX_NAMED_ROOMS));
    }
    let names = names.join(", ");
    let text = format!("not open, so you miss their messages: {names}; type /join {first}, or start without --room");
    Some(visible(&text).into_owned())
}

/// Says that another chat runs the same profile: at the start, and while the user is alone in a public room, where
/// they may expect to meet that chat as a peer.
pub(super) fn second_window(app: &App) -> Option<String> {
    let is_alone = app.room().is_some_and(|room| room.is_alone() && room.name.is_public());
    if app.hints.are_shown() || is_alone { app.hints.second_window.clone() } else { None }
}

/// Tells a user who is alone where the others are, or how to find out.
pub(super) fn nearby(app: &App) -> Option<String> {
    let room = app.room().filter(|room| room.is_alone() && !app.node.is_offline)?;
    // In a second window, the hint about the other chat explains why nobody is there.
    if room.suggests_doctor && app.hints.second_window.is_none() {
        return Some(nearby::DOCTOR.to_owned());
    }
    let (first, _) = room.nearby.first()?;
    let description = nearby::describe(&room.nearby)?;
    Some(visible(&format!("F4 joins {first}: {description}")).into_owned())
}

/// Returns a line about the room's messages dated in the future.
pub(super) fn future(app: &App) -> Option<String> {
    let room = app.room()?;
    report::future(room.future.values().map(|line| &**line), room.more_future, app.now)
}

/// Returns how many messages of a room are unread, and in how many of them the user is mentioned.
pub(super) fn news(room: &RoomView) -> String {
    match room.mentions {
        0 => brief(room.unread),
        mentions => format!("{}@{}", brief(room.unread), brief(mentions)),
    }
}

/// Returns what follows a room's name in a list.
pub(super) fn marks(room: &RoomView) -> String {
    let silenced = if room.is_silenced() { " ⊘" } else { "" };
    let unread = if room.unread > 0 { format!(" {}", news(room)) } else { String::new() };
    format!("{silenced}{unread}{}", draft_mark(room))
}

/// The room on the screen has no mark, since its draft is in the input.
pub(super) fn draft_mark(room: &RoomView) -> &'static str {
    if room.draft.trim().is_empty() { "" } else { " ✎" }
}

/// Formats a number in few characters.
pub(super) fn brief(count: u64) -> String {
    match count {
        0..1_000 => count.to_string(),
        1_000..1_000_000 => format!("{}k", count / 1_000),
        _ => format!("{}M", count / 1_000_000),
    }
}

/// Formats a number with commas between thousands.
pub(super) fn thousands(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_formatted_for_reading() {
        for (count, long, short) in
            [(0, "0", "0"), (999, "999", "999"), (12_000, "12,000", "12k"), (1_234_567, "1,234,567", "1M")]
        {
            assert_eq!(thousands(count), long);
            assert_eq!(brief(count), short);
        }
    }
}
