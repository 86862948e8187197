//! Lays out the screen.

use distchat_client::base::escape::visible;
use distchat_client::execute::profile::taken_name_notice;
use distchat_client::output::text::inbox::NO_ROOT;
use distchat_node::{AuthorId, Key, RoomName};
use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use super::popup::Popup;
use super::{App, room_labels, status};
use crate::input::editor::WrappedInput;
use crate::notices::Severity;
use crate::room::RoomView;
use crate::theme::Theme;
use crate::transcript::notes::Notes;
use crate::transcript::rows::Look;
use crate::transcript::{Transcript, page};
use crate::wrap::{cells, columns, fit, wrap};

/// From which width on the list of rooms is shown, and from which that of members.
const MIN_WIDTH_FOR_ROOMS: u16 = 70;
const MIN_WIDTH_FOR_MEMBERS: u16 = 96;
/// The minimum and maximum widths of these lists.
const MIN_LIST_WIDTH: usize = 12;
const MAX_ROOMS_WIDTH: usize = 18;
const MAX_MEMBERS_WIDTH: usize = 20;
/// The columns beside a room's name, for its number and unread count.
const ROOM_MARKS_WIDTH: usize = 6;
const SILENCED_MARK_WIDTH: usize = 2;
/// The columns beside a member's name, for the marks of presence and of a key that has signed conflicting messages.
const MEMBER_MARKS_WIDTH: usize = 3;
/// How many rooms have a number, for Alt-1 to Alt-9.
const NUMBERED_ROOMS: usize = 9;
/// How many rows the notices leave to the transcript.
const MIN_TRANSCRIPT_ROWS: u16 = 3;
/// On a wide screen, the list of rooms may take the screen's width divided by this.
const ROOMS_SHARE: u16 = 6;
/// The maximum height of the text that is being typed.
const MAX_INPUT_ROWS: usize = 6;
const MAX_SHOWN_NOTICES: usize = 4;
const MAX_ROWS_PER_NOTICE: usize = 4;
/// From which height on the topic is shown.
const MIN_HEIGHT_FOR_TOPIC: u16 = 8;
/// What the status bar says until the user has sent something.
const HELP: &str = "F1 help ";
const PROMPT: &str = "› ";
/// The ways on for a user who has left their last room.
const WITHOUT_ROOM: [&str; 3] = [
    "no room is open; /join ROOM opens one",
    "Ctrl-K lists your teams' rooms and your contacts",
    "Alt-I shows your invitations",
];

/// Something that can be clicked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum ClickTarget {
    Room(RoomName),
    Member(AuthorId),
    Message(Key),
    /// A link in that message.
    Link(Key),
    /// The notice that messages arrived late.
    LateMessages,
    Newest,
    Inbox,
    /// The number of replies in that message's thread.
    Thread(Key),
    CloseThread,
    /// An item of a list, by its index.
    ListItem(usize),
    /// A choice of the open question, by its row.
    Answer(usize),
}

/// What can be clicked, and where.
#[derive(Debug, Default)]
pub(crate) struct MouseMap {
    /// The size of the transcript in the last frame. Scrolling needs it, too.
    pub(super) width: usize,
    pub(crate) height: usize,
    pub(super) targets: Vec<(Rect, ClickTarget)>,
}

impl MouseMap {
    /// Where targets overlap, the one that was drawn last wins.
    pub(super) fn at(&self, column: u16, row: u16) -> Option<ClickTarget> {
        let here = Position::new(column, row);
        self.targets.iter().rev().find(|(area, _)| area.contains(here)).map(|(_, target)| target.clone())
    }
}

/// Calls `f` with the current room's transcript or open thread, and with how its messages look.
pub(super) fn with_look<T>(app: &mut App, width: usize, f: impl FnOnce(&mut Transcript, &Look<'_>) -> T) -> Option<T> {
    let App { rooms, clock, theme, own, inbox, .. } = app;
    let room = rooms.current_mut()?;
    let own_nick = room.own_nick().to_owned();
    let thread = room.thread.as_ref().map(|thread| thread.key);
    let no_notes = Notes::default();
    let unread_replies = inbox.unread_replies();
    let unread_divider = match &room.thread {
        Some(thread) if thread.has_marks => thread.unread_divider(),
        _ => room.unread_divider,
    };
    let look = Look {
        thread,
        width,
        clock,
        theme,
        names: &room.names,
        notes: if thread.is_some() { &no_notes } else { &room.notes },
        routes: &room.routes,
        own: *own,
        own_nick: &own_nick,
        unread_divider,
        unread_replies: &unread_replies,
        selected: room.selected,
    };
    let transcript = match &mut room.thread {
        Some(thread) => &mut thread.transcript,
        None => &mut room.transcript,
    };
    Some(f(transcript, &look))
}

/// Draws everything, and notes what the user sees and what can be clicked.
pub(crate) fn draw(frame: &mut Frame<'_>, app: &mut App) {
    app.refresh_list();
    let area = frame.area();
    let wrapped_input = app.input.editor.wrapped(usize::from(area.width).saturating_sub(columns(PROMPT)));
    let input_rows = wrapped_input.rows.len().clamp(1, MAX_INPUT_ROWS);
    let hints = [status::greeting(app), status::second_window(app), status::closed_rooms(app)];
    let hints = hints.into_iter().flatten().map(|text| (text, Severity::Info));
    let notices = app.notices.fresh(app.now).map(|notice| (notice.text.clone(), notice.severity));
    let notices: Vec<(String, Severity)> = hints.chain(notices).take(MAX_SHOWN_NOTICES).collect();

    let Panes { topic, rooms, mut middle, members, bar, input } = divide_screen(area, input_rows, app);
    let buffer = frame.buffer_mut();
    if rooms.width > 0 {
        draw_right_border(buffer, rooms, app.theme.dim);
    }
    if members.width > 0 {
        draw_right_border(buffer, middle, app.theme.dim);
    }

    let mut targets = Vec::new();
    draw_notices(buffer, &mut middle, app, &notices);
    draw_warnings(buffer, &mut middle, app);
    draw_thread_head(buffer, &mut middle, app, &mut targets);
    draw_transcript(buffer, middle, app, &mut targets);
    app.report_seen();
    if app.focused
        && let Some(room) = app.room_mut()
    {
        room.note_divider_seen();
    }
    draw_topic(buffer, topic, app, &mut targets);
    draw_rooms(buffer, rooms, app, &mut targets);
    draw_members(buffer, members, app, &mut targets);
    let has_topic = topic.height > 0;
    draw_bar(buffer, bar, has_topic, app, &mut targets);

    let cursor = draw_input(buffer, input, &wrapped_input, input_rows, &app.theme);
    if let Some(asked) = app.questions.front() {
        Popup::Question(asked.clone()).draw(buffer, area, app, &mut targets);
    } else if let Some(mut popup) = app.popup.take() {
        // The popup is taken out for a moment, because drawing changes it and also reads `app`.
        popup.draw(buffer, area, app, &mut targets);
        app.popup = Some(popup);
    } else {
        frame.set_cursor_position(cursor);
    }
    app.mouse_map = MouseMap { width: middle.width.into(), height: middle.height.into(), targets };
}

/// The parts of the screen. A part for which there is no space is empty.
struct Panes {
    topic: Rect,
    rooms: Rect,
    /// For the transcript, and the warnings and notices below it.
    middle: Rect,
    members: Rect,
    bar: Rect,
    input: Rect,
}

fn divide_screen(screen: Rect, input_rows: usize, app: &App) -> Panes {
    let mut middle = screen;
    let input = cut_bottom(&mut middle, input_rows);
    let bar = cut_bottom(&mut middle, 1);
    let topic = if screen.height >= MIN_HEIGHT_FOR_TOPIC { cut_top(&mut middle, 1) } else { Rect::ZERO };

    // Each list takes one more column for its border.
    let mut rooms = Rect::ZERO;
    if screen.width >= MIN_WIDTH_FOR_ROOMS {
        let width = rooms_width(app, middle.height.into(), screen.width);
        rooms = Rect { width, ..middle };
        middle.x += width + 1;
        middle.width -= width + 1;
    }
    let mut members = Rect::ZERO;
    if screen.width >= MIN_WIDTH_FOR_MEMBERS && app.show_members {
        let width = members_width(app, middle.height.into());
        middle.width -= width + 1;
        members = Rect { x: middle.right() + 1, width, ..middle };
    }
    Panes { topic, rooms, middle, members, bar, input }
}

fn rooms_width(app: &App, rows: usize, screen_width: u16) -> u16 {
    let name_width = |room: &RoomView| {
        let silenced = if room.is_silenced() { SILENCED_MARK_WIDTH } else { 0 };
        let marks = silenced + columns(status::draft_mark(room));
        columns(&visible(app.node.teams.shown(&room.name))) + columns(room_labels::lock(app, &room.name)) + marks
    };
    let shown = app.rooms.iter().skip(first_room(app, rows)).take(rows);
    let widest = shown.map(name_width).max().unwrap_or(0);
    let max_width = MAX_ROOMS_WIDTH.max(usize::from(screen_width / ROOMS_SHARE));
    (widest + ROOM_MARKS_WIDTH).clamp(MIN_LIST_WIDTH, max_width) as u16
}

fn members_width(app: &App, rows: usize) -> u16 {
    let widest = app.room().and_then(|room| {
        let shown = room.names.members().iter().take(rows);
        shown.map(|member| columns(&room.names.listed(member).text())).max()
    });
    (widest.unwrap_or(0) + MEMBER_MARKS_WIDTH).clamp(MIN_LIST_WIDTH, MAX_MEMBERS_WIDTH) as u16
}

/// Takes rows off the bottom of `area`, and returns them.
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

fn draw_right_border(buffer: &mut Buffer, pane: Rect, style: Style) {
    for row in pane.top()..pane.bottom() {
        buffer.set_string(pane.right(), row, "│", style);
    }
}

/// Draws up to `rows` rows of the text that is being typed, and returns the position of the cursor.
fn draw_input(buffer: &mut Buffer, area: Rect, text: &WrappedInput, rows: usize, theme: &Theme) -> Position {
    let (cursor_row, cursor_column) = text.cursor;
    let first = cursor_row.saturating_sub(rows - 1);
    for ((number, row), y) in text.rows.iter().enumerate().skip(first).zip(area.top()..area.bottom()) {
        let prompt = if number == 0 { PROMPT } else { "  " };
        let line = Line::from(vec![Span::styled(prompt, theme.strong), Span::raw(row.as_str())]);
        buffer.set_line(area.x, y, &line, area.width);
    }
    let x = area.x + u16::try_from(cursor_column + columns(PROMPT)).unwrap_or(0);
    let y = area.y + u16::try_from(cursor_row - first).unwrap_or(0);
    Position::new(x, y)
}

fn draw_warnings(buffer: &mut Buffer, remaining: &mut Rect, app: &App) {
    let alerts = app.alerts.rows(app.rooms.current_name());
    let taken_name = status::taken_name(app).map(taken_name_notice);
    for text in [status::nearby(app), status::future(app), taken_name].into_iter().flatten().chain(alerts) {
        let text = visible(&app.node.teams.with_titles(&text)).into_owned();
        let row = cut_bottom(remaining, 1);
        buffer.set_string(row.x, row.y, fit(&text, row.width.into()), app.theme.warning);
    }
}

fn draw_notices(buffer: &mut Buffer, remaining: &mut Rect, app: &App, notices: &[(String, Severity)]) {
    // The newest notice is at the bottom. Each takes as many rows as it needs, but some rows are left for the
    // transcript.
    for (text, severity) in notices {
        let style = if *severity == Severity::Error { app.theme.error } else { app.theme.dim };
        let head = vec![Span::styled("· ", style)];
        let (rows, _) =
            wrap(head, vec![Span::raw("  ")], &[(text.clone(), style)], remaining.width.into(), MAX_ROWS_PER_NOTICE);
        if remaining.height < MIN_TRANSCRIPT_ROWS + u16::try_from(rows.len()).unwrap_or(u16::MAX) {
            return;
        }
        let area = cut_bottom(remaining, rows.len());
        for (row, y) in rows.iter().zip(area.top()..) {
            buffer.set_line(area.x, y, row, area.width);
        }
    }
}

fn draw_thread_head(buffer: &mut Buffer, remaining: &mut Rect, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
    let Some(thread) = app.room().and_then(|room| room.thread.as_ref()) else { return };
    let mut draw_row = |text: &str, style: Style| {
        let row = cut_top(remaining, 1);
        if row.height > 0 {
            buffer.set_string(row.x, row.y, fit(text, row.width.into()), style);
            targets.push((row, ClickTarget::CloseThread));
        }
    };
    let level_key = match thread.status {
        Some(status) if status.following => ", Alt-M mutes",
        Some(_) => ", Alt-M follows",
        None => "",
    };
    draw_row(&format!("← thread: type to reply, Esc returns{level_key}"), app.theme.strong);
    if thread.lacks_root {
        draw_row(NO_ROOT, app.theme.dim);
    }
}

fn draw_transcript(buffer: &mut Buffer, area: Rect, app: &mut App, targets: &mut Vec<(Rect, ClickTarget)>) {
    let width = usize::from(area.width);
    let height = usize::from(area.height);
    if width == 0 || height == 0 {
        return;
    }
    let Some(page) = with_look(app, width, |transcript, look| page::lay_out(transcript, look, height)) else {
        for (text, y) in WITHOUT_ROOM.into_iter().zip(area.top()..area.bottom()) {
            buffer.set_string(area.x, y, fit(text, width), app.theme.dim);
        }
        return;
    };
    let blank_rows = height.saturating_sub(page.len());
    for (row, y) in page.iter().zip(area.top() + u16::try_from(blank_rows).unwrap_or(0)..) {
        buffer.set_line(area.x, y, &row.line, area.width);
        let area = Rect { y, height: 1, ..area };
        // A selected row's background extends over the whole width. The text keeps its colours.
        if row.line.style != Style::default() {
            buffer.set_style(area, Style { fg: None, ..row.line.style });
        }
        add_row_targets(row, area, app, targets);
    }
    if page.is_empty() {
        let is_loaded = app.room().is_some_and(|room| room.active_transcript().is_loaded());
        let text = if is_loaded { "nobody has said anything here yet" } else { "…" };
        let mut rows = vec![Line::styled(fit(text, width), app.theme.dim)];
        rows.extend(with_look(app, width, |_, look| look.notes(..)).unwrap_or_default());
        for (row, y) in rows.iter().rev().zip((area.top()..area.bottom()).rev()) {
            buffer.set_line(area.x, y, row, area.width);
        }
    }
}

/// Makes a row of the transcript clickable. Links, threads and names are recognised by their styles.
fn add_row_targets(row: &page::PageRow, area: Rect, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
    targets.push((area, ClickTarget::Message(row.key)));
    let message = app.room().and_then(|room| room.active_transcript().entries().get(&row.key));
    let other_author = message.filter(|message| !message.own).map(|message| message.author);
    let mut x = area.x;
    for span in &row.line.spans {
        let width = u16::try_from(cells(&span.content)).unwrap_or(0);
        let place = Rect { x, width, ..area };
        if span.style == app.theme.link {
            targets.push((place, ClickTarget::Link(row.key)));
        }
        if span.style == app.theme.thread {
            targets.push((place, ClickTarget::Thread(row.key)));
        }
        // Without colours, a name has the style of any other text.
        if let Some(author) = other_author
            && span.style == app.theme.nick(author)
            && span.style != Style::new()
        {
            targets.push((place, ClickTarget::Member(author)));
        }
        x = x.saturating_add(width);
    }
}

/// Draws the top row: the room's name and topic, the count of late messages, and who can read the room.
fn draw_topic(buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
    if area.height == 0 {
        return;
    }
    buffer.set_style(area, app.theme.bar);
    let Some(room) = app.room() else { return };
    let name = visible(&app.node.teams.with_name(&room.name)).into_owned();
    let topic = room.topic.as_ref().map(|topic| visible(topic.text.lines().next().unwrap_or_default()).into_owned());
    let mut line = Line::from(vec![Span::styled(format!(" {name}"), Style::new().add_modifier(Modifier::BOLD))]);
    if let Some(topic) = topic.filter(|topic| !topic.is_empty()) {
        line.push_span(Span::raw(format!("  {topic}")));
    }
    let mut area = area;
    if area.width >= MIN_WIDTH_FOR_ROOMS {
        let audience = status::audience(app, room);
        let width = u16::try_from(columns(&audience.description) + 2).unwrap_or(0).min(area.width);
        area.width -= width;
        buffer.set_string(area.right() + 1, area.y, audience.description, audience.style);
    }
    let late_count = room.transcript.unseen_late_count();
    let button = match late_count {
        0 => String::new(),
        1 => " ▲ 1 earlier message arrived ".to_owned(),
        _ => format!(" ▲ {late_count} earlier messages arrived "),
    };
    let width = u16::try_from(columns(&button)).unwrap_or(0).min(area.width);
    buffer.set_line(area.x, area.y, &line, area.width - width);
    if late_count > 0 {
        let button_area = Rect { x: area.right() - width, width, ..area };
        buffer.set_string(button_area.x, button_area.y, fit(&button, width.into()), app.theme.mention);
        targets.push((button_area, ClickTarget::LateMessages));
    }
}

/// Returns the first room to show in a list of `rows` rows, so that the current room is visible.
fn first_room(app: &App, rows: usize) -> usize {
    let current = app.rooms.current_index().unwrap_or(0);
    (current + 1).saturating_sub(rows)
}

fn draw_rooms(buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
    let first = first_room(app, area.height.into());
    for ((index, room), y) in app.rooms.iter().enumerate().skip(first).zip(area.top()..area.bottom()) {
        let is_current = app.rooms.is_current(&room.name);
        let marks = status::marks(room);
        let number = if index < NUMBERED_ROOMS { format!("{} ", index + 1) } else { "  ".to_owned() };
        let lock = room_labels::lock(app, &room.name);
        let name_width = usize::from(area.width).saturating_sub(number.len() + columns(lock) + columns(&marks));
        let name = room_labels::of_room(app, &room.name, name_width);
        let name_style = if is_current { app.theme.strong } else { room_name_style(room, &app.theme) };
        let line = Line::from(vec![
            Span::styled(number, app.theme.dim),
            Span::styled(name, name_style),
            Span::raw(lock),
            Span::styled(marks, unread_count_style(room, &app.theme)),
        ]);
        buffer.set_line(area.x, y, &line, area.width);
        let row = Rect { y, height: 1, ..area };
        if is_current {
            buffer.set_style(row, app.theme.selected);
        }
        targets.push((row, ClickTarget::Room(room.name.clone())));
    }
}

fn room_name_style(room: &RoomView, theme: &Theme) -> Style {
    if room.mentions > 0 {
        theme.mention
    } else if room.is_silenced() {
        theme.dim
    } else if room.unread > 0 {
        theme.strong
    } else {
        Style::new()
    }
}

fn unread_count_style(room: &RoomView, theme: &Theme) -> Style {
    if room.mentions > 0 {
        theme.mention
    } else if room.is_silenced() {
        theme.dim
    } else {
        theme.unread
    }
}

fn draw_members(buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
    let Some(names) = app.room().map(|room| &room.names) else { return };
    let members = names.members();
    let height = usize::from(area.height);
    // If not all fit, the last row counts the rest.
    let shown_count = if members.len() > height { height.saturating_sub(1) } else { members.len() };
    for (member, y) in members.iter().take(shown_count).zip(area.top()..area.bottom()) {
        let (dot, dot_style) = if member.online { ("● ", app.theme.good) } else { ("○ ", app.theme.dim) };
        let mut name_style = if member.online { app.theme.nick(member.author) } else { app.theme.dim };
        if member.own {
            name_style = name_style.add_modifier(Modifier::BOLD);
        }
        let text = names.listed(member).fitted(usize::from(area.width).saturating_sub(MEMBER_MARKS_WIDTH)).text();
        let fork = if member.forked { "⑂" } else { "" };
        let line = Line::from(vec![
            Span::styled(dot, dot_style),
            Span::styled(text, name_style),
            Span::styled(fork, app.theme.warning),
        ]);
        buffer.set_line(area.x, y, &line, area.width);
        targets.push((Rect { y, height: 1, ..area }, ClickTarget::Member(member.author)));
    }
    if shown_count < members.len() && height > 0 {
        let text = format!("and {} more: /who", members.len() - shown_count);
        buffer.set_string(area.x, area.bottom() - 1, fit(&text, area.width.into()), app.theme.dim);
    }
}

fn draw_bar(buffer: &mut Buffer, area: Rect, has_topic: bool, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
    if area.height == 0 {
        return;
    }
    buffer.set_style(area, app.theme.bar);
    let narrow = area.width < MIN_WIDTH_FOR_ROOMS;
    let scrolled_up = app.room().map(RoomView::active_transcript).filter(|transcript| !transcript.is_following());
    let newest_button = scrolled_up.map(|transcript| match transcript.new_below {
        0 => " ▼ newest ".to_owned(),
        count => format!(" ▼ {} new ", status::brief(count)),
    });
    let mut right = area.right();
    for (button, target) in [(newest_button, ClickTarget::Newest), (app.inbox.button_label(), ClickTarget::Inbox)] {
        let Some(button) = button else { continue };
        let width = u16::try_from(columns(&button)).unwrap_or(0).min(right - area.x);
        right -= width;
        buffer.set_stringn(right, area.y, &button, width.into(), app.theme.mention);
        targets.push((Rect { x: right, width, ..area }, target));
    }
    // The bar says who can read the room if the top row does not.
    let with_audience = narrow || !has_topic;
    let line = status::line(app, narrow, with_audience);
    buffer.set_line(area.x, area.y, &line, right - area.x);
    let help_column = right.saturating_sub(HELP.len() as u16);
    if app.hints.are_shown() && usize::from(help_column) > line.width() {
        buffer.set_string(help_column, area.y, HELP, Style::new());
    }
}
