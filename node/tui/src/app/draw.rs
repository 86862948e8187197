//! Lays out the screen.

use distchat_client::escape::visible;
use distchat_client::text::inbox::NO_ROOT;
use distchat_node::{AuthorId, Key, RoomName};
use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use super::popup::Popup;
use super::{App, room_labels, status};
use crate::transcript::notes::Notes;
use crate::transcript::rows::Look;
use crate::transcript::{Transcript, page};
use crate::wrap::{cells, columns, fit, wrap};

/// From which width on the list of rooms is shown, and from which that of members.
const WITH_ROOMS: u16 = 70;
const WITH_MEMBERS: u16 = 96;
/// The minimum and maximum widths of these lists.
const ROOMS: (usize, usize) = (12, 18);
const MEMBERS: (usize, usize) = (12, 20);
/// On a wide screen, the list of rooms may take one in so many columns.
const ROOMS_SHARE: u16 = 6;
/// The maximum height of the text that is being typed.
const INPUT: usize = 6;
const NOTICES: usize = 4;
/// From which height on the topic is shown.
const WITH_TOPIC: u16 = 8;
/// What the status bar says until the user has sent something.
const HELP: &str = "F1 help ";
const PROMPT: &str = "› ";

/// Something that can be clicked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Room(RoomName),
    Member(AuthorId),
    Message(Key),
    /// A link in that message.
    Link(Key),
    /// The notice that messages arrived late.
    Earlier,
    Newest,
    Inbox,
    /// The number of replies below that message.
    Thread(Key),
    CloseThread,
    /// An item of a list, by its index.
    Hit(usize),
    /// A choice of the open question, by its row.
    Answer(usize),
}

/// What can be clicked, and where.
#[derive(Debug, Default)]
pub(crate) struct MouseMap {
    /// The size of the transcript.
    pub(super) width: usize,
    pub(crate) height: usize,
    pub(super) targets: Vec<(Rect, Target)>,
}

impl MouseMap {
    pub(super) fn at(&self, column: u16, row: u16) -> Option<Target> {
        let here = Position::new(column, row);
        self.targets.iter().rev().find(|(area, _)| area.contains(here)).map(|(_, target)| target.clone())
    }
}

/// Calls `f` with the transcript of the current room, and with how its messages look.
pub(super) fn with_look<T>(app: &mut App, width: usize, f: impl FnOnce(&mut Transcript, &Look<'_>) -> T) -> Option<T> {
    let App { rooms, current, clock, theme, own, .. } = app;
    let room = rooms.iter_mut().find(|room| Some(&room.name) == current.as_ref())?;
    let own_nick = room.own_nick().to_owned();
    let (thread, no_notes) = (room.thread.as_ref().map(|thread| thread.key), Notes::default());
    let look = Look {
        thread,
        width,
        clock,
        theme,
        names: &room.names,
        notes: if thread.is_some() { &no_notes } else { &room.notes },
        own: *own,
        own_nick: &own_nick,
        read: room.read_line,
        selected: room.selected,
    };
    Some(f(room.thread.as_mut().map_or(&mut room.transcript, |thread| &mut thread.transcript), &look))
}

/// Draws everything.
pub(crate) fn draw(frame: &mut Frame<'_>, app: &mut App) {
    app.refresh_list();
    let area = frame.area();
    let shown = app.editor.shown(usize::from(area.width).saturating_sub(columns(PROMPT)));
    let input_rows = shown.rows.len().clamp(1, INPUT);
    let hints = [status::greeting(app), status::second_window(app)].into_iter().flatten().map(|text| (text, false));
    let notices = app.notices.fresh(app.now).map(|notice| (notice.text.clone(), notice.error));
    let notices: Vec<(String, bool)> = hints.chain(notices).take(NOTICES).collect();

    // Divide the screen, from the bottom up.
    let mut left = area;
    let input = cut_bottom(&mut left, input_rows);
    let bar = cut_bottom(&mut left, 1);
    let topic = if area.height >= WITH_TOPIC { cut_top(&mut left, 1) } else { Rect::ZERO };
    let mut side = Rect::ZERO;
    if area.width >= WITH_ROOMS {
        let shown = app.rooms.iter().skip(first_room(app, left.height.into())).take(left.height.into());
        let widest = shown
            .map(|room| columns(&visible(room.name.as_str())) + 2 * usize::from(room.is_silenced))
            .max()
            .unwrap_or(0);
        let most = ROOMS.1.max(usize::from(area.width / ROOMS_SHARE));
        let width = (widest + 6).clamp(ROOMS.0, most) as u16;
        side = Rect { width, ..left };
        left = Rect { x: left.x + width + 1, width: left.width - width - 1, ..left };
    }
    let mut members = Rect::ZERO;
    if area.width >= WITH_MEMBERS && app.show_members {
        let widest = app.room().and_then(|room| {
            let shown = room.names.members().iter().take(usize::from(left.height));
            shown.map(|member| columns(&room.names.listed(member))).max()
        });
        let width = (widest.unwrap_or(0) + 3).clamp(MEMBERS.0, MEMBERS.1) as u16;
        left.width -= width + 1;
        members = Rect { x: left.right() + 1, width, ..left };
    }

    let mut targets = Vec::new();
    let buffer = frame.buffer_mut();
    for fence in [side.right(), left.right()].into_iter().zip([side, members]).filter(|(_, pane)| pane.width > 0) {
        for row in left.top()..left.bottom() {
            buffer.set_string(fence.0, row, "│", app.theme.dim);
        }
    }
    draw_notices(buffer, &mut left, app, &notices);
    let alerts = app.alerts.rows(app.current.as_ref());
    for text in [status::nearby(app), status::future(app)].into_iter().flatten().chain(alerts) {
        let row = cut_bottom(&mut left, 1);
        buffer.set_string(row.x, row.y, fit(&text, row.width.into()), app.theme.warning);
    }
    draw_thread_head(buffer, &mut left, app, &mut targets);
    draw_transcript(buffer, left, app, &mut targets);
    app.report_seen();
    if app.focused
        && let Some(room) = app.room_mut()
    {
        room.see_line();
    }
    draw_topic(buffer, topic, app, &mut targets);
    draw_rooms(buffer, side, app, &mut targets);
    draw_members(buffer, members, app, &mut targets);
    draw_bar(buffer, bar, topic.height > 0, app, &mut targets);

    let first = shown.cursor.0.saturating_sub(input_rows - 1);
    for (number, (row, y)) in shown.rows.iter().skip(first).zip(input.top()..input.bottom()).enumerate() {
        let prompt = if number + first == 0 { PROMPT } else { "  " };
        let line = Line::from(vec![Span::styled(prompt, app.theme.strong), Span::raw(&**row)]);
        buffer.set_line(input.x, y, &line, input.width);
    }
    let (row, column) = (shown.cursor.0 - first, shown.cursor.1 + columns(PROMPT));
    let cursor = (input.x + u16::try_from(column).unwrap_or(0), input.y + u16::try_from(row).unwrap_or(0));
    if let Some(asked) = app.questions.front() {
        Popup::Question(asked.clone()).draw(buffer, area, app, &mut targets);
    } else if let Some(mut popup) = app.popup.take() {
        popup.draw(buffer, area, app, &mut targets);
        app.popup = Some(popup);
    } else {
        frame.set_cursor_position(cursor);
    }
    app.mouse_map = MouseMap { width: left.width.into(), height: left.height.into(), targets };
}

fn cut_bottom(area: &mut Rect, rows: usize) -> Rect {
    let height = u16::try_from(rows).unwrap_or(u16::MAX).min(area.height);
    area.height -= height;
    Rect { y: area.bottom(), height, ..*area }
}

fn cut_top(area: &mut Rect, rows: usize) -> Rect {
    let height = u16::try_from(rows).unwrap_or(u16::MAX).min(area.height);
    let top = Rect { height, ..*area };
    area.y += height;
    area.height -= height;
    top
}

fn draw_notices(buffer: &mut Buffer, left: &mut Rect, app: &App, notices: &[(String, bool)]) {
    // The newest notice is at the bottom. Each takes as many rows as it needs, but some rows are left for the
    // transcript.
    for (text, error) in notices {
        let style = if *error { app.theme.error } else { app.theme.dim };
        let head = vec![Span::styled("· ", style)];
        let (rows, _) = wrap(head, vec![Span::raw("  ")], &[(text.clone(), style)], left.width.into(), NOTICES);
        if left.height < 3 + u16::try_from(rows.len()).unwrap_or(u16::MAX) {
            return;
        }
        let area = cut_bottom(left, rows.len());
        for (row, y) in rows.iter().zip(area.top()..) {
            buffer.set_line(area.x, y, row, area.width);
        }
    }
}

fn draw_thread_head(buffer: &mut Buffer, left: &mut Rect, app: &App, targets: &mut Vec<(Rect, Target)>) {
    let Some(thread) = app.room().and_then(|room| room.thread.as_ref()) else { return };
    let head = ("← thread: type to reply, Esc returns", app.theme.strong);
    for (text, style) in [head].into_iter().chain(thread.lacks_root.then_some((NO_ROOT, app.theme.dim))) {
        let row = cut_top(left, 1);
        if row.height > 0 {
            buffer.set_string(row.x, row.y, fit(text, row.width.into()), style);
            targets.push((row, Target::CloseThread));
        }
    }
}

fn draw_transcript(buffer: &mut Buffer, area: Rect, app: &mut App, targets: &mut Vec<(Rect, Target)>) {
    let (width, height) = (usize::from(area.width), usize::from(area.height));
    if width == 0 || height == 0 {
        return;
    }
    let Some(page) = with_look(app, width, |transcript, look| page::page(transcript, look, height)) else {
        let text = fit("no room is open; /join ROOM opens one", width);
        buffer.set_string(area.x, area.y, text, app.theme.dim);
        return;
    };
    let blank = height.saturating_sub(page.len());
    for (row, y) in page.iter().zip(area.top() + u16::try_from(blank).unwrap_or(0)..) {
        buffer.set_line(area.x, y, &row.line, area.width);
        let area = Rect { y, height: 1, ..area };
        if row.line.style != Style::default() {
            buffer.set_style(area, Style { fg: None, ..row.line.style });
        }
        targets.push((area, Target::Message(row.key)));
        let entry = app.room().and_then(|room| room.shown().entries().get(&row.key));
        let author = entry.filter(|entry| !entry.own).map(|entry| entry.author);
        let mut x = area.x;
        for span in &row.line.spans {
            let width = u16::try_from(cells(&span.content)).unwrap_or(0);
            let place = Rect { x, width, ..area };
            targets.extend((span.style == app.theme.link).then_some((place, Target::Link(row.key))));
            targets.extend((span.style == app.theme.thread).then_some((place, Target::Thread(row.key))));
            let named = author.filter(|author| span.style == app.theme.nick(*author) && span.style != Style::new());
            targets.extend(named.map(|author| (place, Target::Member(author))));
            x = x.saturating_add(width);
        }
    }
    if page.is_empty() {
        let loaded = app.room().is_some_and(|room| room.shown().is_loaded());
        let text = if loaded { "nobody has said anything here yet" } else { "…" };
        let mut rows = vec![Line::styled(fit(text, width), app.theme.dim)];
        rows.extend(with_look(app, width, |_, look| look.notes(..)).unwrap_or_default());
        for (row, y) in rows.iter().rev().zip((area.top()..area.bottom()).rev()) {
            buffer.set_line(area.x, y, row, area.width);
        }
    }
}

fn draw_topic(buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, Target)>) {
    if area.height == 0 {
        return;
    }
    buffer.set_style(area, app.theme.bar);
    let Some(room) = app.room() else { return };
    let name = visible(room.name.as_str()).into_owned();
    let topic = room.topic.as_ref().map(|topic| visible(topic.text.lines().next().unwrap_or_default()).into_owned());
    let mut line = Line::from(vec![Span::styled(format!(" {name}"), Style::new().add_modifier(Modifier::BOLD))]);
    if let Some(topic) = topic.filter(|topic| !topic.is_empty()) {
        line.push_span(Span::raw(format!("  {topic}")));
    }
    let mut area = area;
    if area.width >= WITH_ROOMS {
        let (_, audience, style) = status::audience(app, room);
        let width = u16::try_from(columns(&audience) + 2).unwrap_or(0).min(area.width);
        area.width -= width;
        buffer.set_string(area.right() + 1, area.y, audience, style);
    }
    let late = room.transcript.earlier();
    let chip = match late {
        0 => String::new(),
        1 => " ▲ 1 earlier message arrived ".to_owned(),
        _ => format!(" ▲ {late} earlier messages arrived "),
    };
    let width = u16::try_from(columns(&chip)).unwrap_or(0).min(area.width);
    buffer.set_line(area.x, area.y, &line, area.width - width);
    if late > 0 {
        let chip_area = Rect { x: area.right() - width, width, ..area };
        buffer.set_string(chip_area.x, chip_area.y, fit(&chip, width.into()), app.theme.mention);
        targets.push((chip_area, Target::Earlier));
    }
}

/// Returns the first room to show in a list of `rows` rows, so that the current room is visible.
fn first_room(app: &App, rows: usize) -> usize {
    let current = app.rooms.iter().position(|room| Some(&room.name) == app.current.as_ref()).unwrap_or(0);
    (current + 1).saturating_sub(rows)
}

fn draw_rooms(buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, Target)>) {
    let first = first_room(app, area.height.into());
    for ((number, room), y) in app.rooms.iter().enumerate().skip(first).zip(area.top()..area.bottom()) {
        let current = Some(&room.name) == app.current.as_ref();
        let count = status::marks(room);
        let number = if number < 9 { format!("{} ", number + 1) } else { "  ".to_owned() };
        let name_width = usize::from(area.width).saturating_sub(number.len() + columns(&count));
        let name = room_labels::label(&room.name, app.room_names(), name_width);
        let style = match (current, room.mentions, room.unread) {
            (true, ..) => app.theme.strong,
            (_, 1.., _) => app.theme.mention,
            _ if room.is_silenced => app.theme.dim,
            (_, _, 1..) => app.theme.strong,
            _ => Style::new(),
        };
        let line = Line::from(vec![
            Span::styled(number, app.theme.dim),
            Span::styled(name, style),
            Span::styled(
                count,
                if room.mentions > 0 {
                    app.theme.mention
                } else if room.is_silenced {
                    app.theme.dim
                } else {
                    app.theme.unread
                },
            ),
        ]);
        buffer.set_line(area.x, y, &line, area.width);
        let row = Rect { y, height: 1, ..area };
        if current {
            buffer.set_style(row, app.theme.selected);
        }
        targets.push((row, Target::Room(room.name.clone())));
    }
}

fn draw_members(buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, Target)>) {
    let Some(names) = app.room().map(|room| &room.names) else { return };
    let members = names.members();
    let height = usize::from(area.height);
    let fitting = if members.len() > height { height.saturating_sub(1) } else { members.len() };
    for (member, y) in members.iter().take(fitting).zip(area.top()..area.bottom()) {
        let (dot, style) = if member.online { ("● ", app.theme.good) } else { ("○ ", app.theme.dim) };
        let mut name = if member.online { app.theme.nick(member.author) } else { app.theme.dim };
        if member.own {
            name = name.add_modifier(Modifier::BOLD);
        }
        let text = fit(&names.listed(member), usize::from(area.width).saturating_sub(3));
        let fork = if member.forked { "⑂" } else { "" };
        let line =
            Line::from(vec![Span::styled(dot, style), Span::styled(text, name), Span::styled(fork, app.theme.warning)]);
        buffer.set_line(area.x, y, &line, area.width);
        targets.push((Rect { y, height: 1, ..area }, Target::Member(member.author)));
    }
    if fitting < members.len() && height > 0 {
        let text = format!("and {} more: /who", members.len() - fitting);
        buffer.set_string(area.x, area.bottom() - 1, fit(&text, area.width.into()), app.theme.dim);
    }
}

fn draw_bar(buffer: &mut Buffer, area: Rect, has_topic: bool, app: &App, targets: &mut Vec<(Rect, Target)>) {
    if area.height == 0 {
        return;
    }
    buffer.set_style(area, app.theme.bar);
    let narrow = area.width < WITH_ROOMS;
    let chip = app.room().filter(|room| !room.shown().is_following()).map(|room| match room.shown().unseen {
        0 => " ▼ newest ".to_owned(),
        unseen => format!(" ▼ {} new ", status::brief(unseen)),
    });
    let mut right = area.right();
    for (chip, target) in [(chip, Target::Newest), (app.inbox.count(), Target::Inbox)] {
        let Some(chip) = chip else { continue };
        let width = u16::try_from(columns(&chip)).unwrap_or(0).min(right - area.x);
        right -= width;
        buffer.set_stringn(right, area.y, &chip, width.into(), app.theme.mention);
        targets.push((Rect { x: right, width, ..area }, target));
    }
    let line = status::line(app, narrow, narrow || !has_topic);
    buffer.set_line(area.x, area.y, &line, right - area.x);
    let hint = right.saturating_sub(HELP.len() as u16);
    if app.greets && usize::from(hint) > line.width() {
        buffer.set_string(hint, area.y, HELP, Style::new());
    }
}
