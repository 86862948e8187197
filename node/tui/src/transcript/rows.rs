//! Formats lines as rows of the transcript.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

use distchat_client::base::clock::{self, Clock};
use distchat_client::base::destination::Destination;
use distchat_client::base::escape::{visible, visible_start};
use distchat_client::features::files::deposit::words;
use distchat_client::output::text::{divider, marks};
use distchat_node::{AuthorId, Body, Concern, Delivery, Key, Line, Reactions};
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;

use super::names::{MemberNames, NICK_CHARS, ShownName};
use super::notes::Notes;
use super::page::Block;
use super::styled::{Paragraph, paragraphs};
use super::traces::Routes;
use super::{Transcript, files, is_in_thread, lateness};
use crate::theme::Theme;
use crate::wrap::{Piece, cells, columns, fit, span_columns, wrap};

/// How many rows of a message are shown before the rest is folded.
const FOLDED_ROWS: usize = 16;
/// How many rows of a message are shown if the user has unfolded it.
const UNFOLDED_ROWS: usize = 20_000;
/// How many rows of a folded thread's newest reply are shown.
const PREVIEW_ROWS: usize = 2;
/// From which width on names have a column of their own, and from which it is wider.
const MIN_WIDTH_FOR_NAME_COLUMN: usize = 56;
const MIN_WIDTH_FOR_WIDE_NAMES: usize = 96;
/// How many columns a name may take: without a column of its own, with one, and with the wider one.
const INLINE_NAME_WIDTH: usize = 20;
const NAME_WIDTH: usize = 16;
const WIDE_NAME_WIDTH: usize = 18;
/// The width of the time of day, with the blank after it.
const TIME_WIDTH: usize = 6;
/// How many characters of a quoted message are shown, and how many of a reaction.
const QUOTE_CHARS: usize = 200;
const REACTION_CHARS: usize = 12;

/// The width of the mark of an own line's delivery. It is reserved from the start, so that a mark that comes later moves no row.
const MARK_WIDTH: usize = 7;
/// What follows a bot's name.
const BOT_SUFFIX: &str = " bot";

type Row = ratatui::text::Line<'static>;

/// What determines how messages look.
pub(crate) struct Look<'a> {
    pub(crate) width: usize,
    pub(crate) clock: &'a Clock,
    pub theme: &'a Theme,
    pub(crate) names: &'a MemberNames,
    pub(crate) notes: &'a Notes,
    pub(crate) routes: &'a Routes,
    pub(crate) own: AuthorId,
    pub(crate) own_nick: &'a str,
    /// The place after which the unread divider stands.
    pub(crate) unread_divider: Option<Key>,
    pub(crate) selected: Option<Key>,
    /// The first line of the thread that is shown, which its replies need not quote.
    pub(crate) thread: Option<Key>,
    /// How many replies the inbox has as unread, by the first line of their thread.
    pub(crate) unread_replies: &'a BTreeMap<Key, usize>,
}

impl Look<'_> {
    /// Returns the rows of `line`, which follows `before` in the transcript.
    pub(super) fn block(&self, transcript: &Transcript, before: Option<&Line>, line: &Line) -> Block {
        let mut rows = self.lead(transcript, before, line);
        let lead = rows.len();

        // Every direct message concerns the reader, so that is no reason for a mark.
        let concerns_reader =
            line.concern.is_some_and(|concern| concern != Concern::Direct) || line.concerns(self.own_nick);
        let (mut head, indent) = self.head(line, concerns_reader, transcript.name_width);
        if let Some(context) = self.context(&head, transcript, line) {
            rows.push(context);
            // The time and the name stand beside the quote, and are not repeated.
            head.clone_from(&indent);
        }
        let max_rows = if transcript.root_of_row(line).is_some() {
            PREVIEW_ROWS
        } else if transcript.expanded.contains(&line.key) {
            UNFOLDED_ROWS
        } else {
            FOLDED_ROWS
        };
        rows.extend(self.text_rows(line, head, &indent, max_rows));
        rows.extend(files::row(line).map(|state| self.aside(&indent, &state)));
        rows.extend(self.file_advice(&indent, line));
        rows.extend(self.reactions(&indent, line));

        let next = transcript.entries().range(line.key.next()..).next();
        let root_of_next = next.and_then(|(_, next)| transcript.root_of_row(next));
        let is_above_its_row = root_of_next.is_some_and(|root| root.key == line.key);
        if line.replies > 0 && self.thread.is_none() && !is_above_its_row {
            let word = if line.replies == 1 { "reply" } else { "replies" };
            let replies = Span::styled(format!("↳ {} {word}", line.replies), self.theme.thread);
            rows.push(Row::from([indent, vec![replies]].concat()));
        }
        if self.selected == Some(line.key) {
            for row in rows.iter_mut().skip(lead) {
                let missing = self.width.saturating_sub(row.width());
                row.push_span(" ".repeat(missing));
                row.style = self.theme.selected;
            }
        }
        match next {
            Some((next, _)) => rows.extend(self.notes(line.key..*next)),
            None if transcript.is_to_end() => {
                rows.extend(self.successor_divider(Some(line), None));
                rows.extend(self.notes(line.key..));
            }
            None => {}
        }
        Block { rows, lead }
    }

    /// Returns the rows of a line's text, with the mark of its delivery. What exceeds `max_rows` is folded.
    fn text_rows(&self, line: &Line, head: Vec<Span<'static>>, indent: &[Span<'static>], max_rows: usize) -> Vec<Row> {
        let has_mark = line.own && self.width >= MIN_WIDTH_FOR_NAME_COLUMN;
        // Several lines may be code, which needs the width. Their mark gets a row of its own if the last one is full.
        let has_mark_column = has_mark && !line.text().contains('\n');
        let width = if has_mark_column { self.width - MARK_WIDTH } else { self.width };
        let (mut rows, is_cut) = wrap_all(head, indent, self.text(line, max_rows), width, max_rows);
        let is_last_row_full = rows.last().is_some_and(|row| span_columns(&row.spans) + MARK_WIDTH > self.width);
        if has_mark && !has_mark_column && is_last_row_full {
            rows.push(Row::from(indent.to_vec()));
        }
        if has_mark
            && let Some(mark) = words::shown_delivery(line).and_then(delivery_mark)
            && let Some(last) = rows.last_mut()
        {
            let padding = self.width.saturating_sub(span_columns(&last.spans) + columns(&mark));
            last.push_span(Span::styled(format!("{}{mark}", " ".repeat(padding)), self.theme.dim));
        }
        if is_cut {
            rows.push(self.aside(indent, "… more: select this and press Enter"));
        }
        rows
    }

    /// Returns the rows between the message and the one before it.
    fn lead(&self, transcript: &Transcript, before: Option<&Line>, line: &Line) -> Vec<Row> {
        let is_first = before.is_none() && transcript.is_from_start();
        let mut rows = if is_first { self.notes(..line.key) } else { Vec::new() };
        if is_first || before.is_some() {
            rows.extend(self.successor_divider(before, Some(line)));
        }
        let day = self.clock.date(line.key.time.millis());
        if is_first || before.is_some_and(|before| self.clock.date(before.key.time.millis()) != day) {
            rows.push(self.rule(&clock::day(day), self.theme.day));
        }
        if let Some(read) = self.unread_divider
            && transcript.covers(read)
            && transcript.first_unread(read) == Some(line.key)
        {
            rows.push(self.rule("new", self.theme.unread));
        }
        rows
    }

    /// Returns the rows of the notes at these places.
    pub(crate) fn notes(&self, places: impl RangeBounds<Key>) -> Vec<Row> {
        let row = |note| Row::from(Span::styled(fit(&format!("      · {note}"), self.width), self.theme.dim));
        self.notes.lines(places, self.names).into_iter().map(row).collect()
    }

    /// Returns the rule at which the lines of an earlier room begin or end.
    fn successor_divider(&self, before: Option<&Line>, after: Option<&Line>) -> Option<Row> {
        let before = before.and_then(|line| line.earlier.as_ref());
        let after = after.and_then(|line| line.earlier.as_ref());
        let text = divider(before, after)?;
        let text = fit(&visible(&text), self.width.saturating_sub(2));
        Some(self.rule(&text, self.theme.warning))
    }

    /// Returns a horizontal line with a text in its middle.
    fn rule(&self, text: &str, style: Style) -> Row {
        let text = format!(" {text} ");
        let left = self.width.saturating_sub(columns(&text)) / 2;
        let right = self.width.saturating_sub(columns(&text) + left);
        Row::styled(format!("{}{text}{}", "─".repeat(left), "─".repeat(right)), style)
    }

    /// Returns the most columns that a name gets, or `None` if the screen is too narrow for a column of names.
    fn max_name_width(&self) -> Option<usize> {
        match self.width {
            MIN_WIDTH_FOR_WIDE_NAMES.. => Some(WIDE_NAME_WIDTH),
            MIN_WIDTH_FOR_NAME_COLUMN.. => Some(NAME_WIDTH),
            _ => None,
        }
    }

    /// Returns how wide the column of names must be for a line.
    pub(super) fn name_width(&self, line: &Line) -> usize {
        self.max_name_width().map_or(0, |max_width| span_columns(&self.sender(line, max_width)))
    }

    /// Returns what stands in the place of the name, in at most `width` columns.
    fn sender(&self, line: &Line, width: usize) -> Vec<Span<'static>> {
        let style = self.theme.nick(line.author);
        match &line.bot {
            Some(bot) => {
                let name = fit(&visible(bot.as_str()), width.saturating_sub(BOT_SUFFIX.len()));
                vec![Span::styled(name, style), Span::styled(BOT_SUFFIX, self.theme.dim)]
            }
            None if line.body.is_action() => vec![Span::styled("*", style)],
            None => self.name(line, width),
        }
    }

    /// Returns what stands before the text: in its first row, and in the others.
    fn head(&self, line: &Line, concerns_reader: bool, name_width: usize) -> (Vec<Span<'static>>, Vec<Span<'static>>) {
        let theme = self.theme;
        let time = Span::styled(self.clock.time(line.key.time.millis()), theme.dim);
        let Some(max_name_width) = self.max_name_width() else {
            let mut head = vec![time, Span::raw(" ")];
            head.extend(self.sender(line, INLINE_NAME_WIDTH));
            head.push(Span::raw(" "));
            return (head, vec![Span::raw("  ")]);
        };
        let bar = if concerns_reader {
            Span::styled(" ┃ ", theme.mention.remove_modifier(Modifier::REVERSED))
        } else {
            Span::styled(" │ ", theme.dim)
        };
        let name = self.sender(line, max_name_width);
        let name_width = name_width.min(max_name_width);
        let padding = name_width.saturating_sub(span_columns(&name));
        // The padding assumes the widest that a terminal may draw the name. If the name takes fewer cells, blanks fill the rest.
        let spare = span_columns(&name).saturating_sub(name.iter().map(|span| cells(&span.content)).sum());
        let mut head = vec![time, Span::raw(" ".repeat(padding + 1))];
        head.extend(name);
        head.extend([Span::raw(" ".repeat(spare)), bar.clone()]);
        (head, vec![Span::raw(" ".repeat(TIME_WIDTH + name_width)), bar])
    }

    /// Returns the author's name, in at most `width` columns. It has the digits of their key if it may pass for another.
    fn name(&self, line: &Line, width: usize) -> Vec<Span<'static>> {
        let ShownName { mark, nick, tag } = self.names.shown(line.author, &line.nick, line.nick_shared).fitted(width);
        let mut style = self.theme.nick(line.author);
        if line.own {
            style = style.add_modifier(Modifier::BOLD);
        }
        let tag_style = if mark.is_empty() { style } else { self.theme.warning };
        vec![Span::styled(mark, self.theme.warning), Span::styled(nick, style), Span::styled(tag, tag_style)]
    }

    fn text(&self, line: &Line, max_rows: usize) -> Vec<Paragraph> {
        // More than this cannot be visible: a column holds at most a few code points.
        const MAX_CHARS_PER_COLUMN: usize = 8;
        let max_chars = max_rows.saturating_mul(self.width).saturating_mul(MAX_CHARS_PER_COLUMN);
        let shown = |text: &str| {
            let text = text.chars().take(max_chars).collect::<String>().replace('\t', "    ");
            text.trim_end_matches('\n').split('\n').map(visible).collect::<Vec<_>>().join("\n")
        };
        let mut prefix = self.author_in_text(line);
        // The whole text may begin with a description, such as a file's name. Only the typed rest has markup.
        let whole = line.display_text();
        let typed = line.text();
        let description = whole.strip_suffix(typed).filter(|description| !description.is_empty());
        let style = if matches!(line.body, Body::Deleted { .. }) { self.theme.dim } else { Style::new() };
        prefix.extend(description.map(|description| (shown(description), style)));

        let names = self.highlighted_names(line);
        let mut paragraphs = paragraphs(prefix, &shown(typed), &names, self.theme);
        if let Some(Paragraph { pieces, .. }) = paragraphs.last_mut() {
            pieces.push((marks(line, Destination::Screen), self.theme.dim));
            if let Some(delay) = lateness(line) {
                let about = clock::about(u64::try_from(delay.as_millis()).unwrap_or(u64::MAX));
                pieces.push((format!(" ({about} late)"), self.theme.warning));
            }
            pieces.extend(self.routes.mark(line.key, self.names).map(|route| (route, self.theme.dim)));
        }
        paragraphs
    }

    /// Returns the author's name as the start of the text, if a bot's name or the `*` of `/me` stands in its place.
    fn author_in_text(&self, line: &Line) -> Vec<Piece> {
        if line.bot.is_none() && !line.body.is_action() {
            return Vec::new();
        }
        let name = self.name(line, NICK_CHARS);
        let mut pieces: Vec<Piece> = name.into_iter().map(|span| (span.content.into_owned(), span.style)).collect();
        if line.bot.is_some() {
            pieces.insert(0, ("via ".to_owned(), self.theme.dim));
            pieces.push((":".to_owned(), self.theme.dim));
        }
        pieces.push((" ".to_owned(), Style::new()));
        pieces
    }

    /// Returns the names that stand out in a line: those that mean the user, and all that the user has mentioned.
    fn highlighted_names<'s>(&'s self, line: &'s Line) -> Vec<&'s str> {
        let mut names: Vec<&str> = Vec::new();
        for mention in &line.mentions {
            let is_for_everybody = mention.authors.is_empty();
            let includes_user = is_for_everybody || mention.authors.contains(&self.own);
            if line.is_by_user() || includes_user {
                names.push(&mention.text);
            }
        }
        if line.concerns(self.own_nick) {
            names.push(self.own_nick);
        }
        // If the node has found a mention without an `@` and without the whole name, it was the user's first name.
        let has_at_mention = line.mentions.iter().any(|mention| mention.authors.contains(&self.own));
        let is_bare_mention = line.concern == Some(Concern::Mention) && !has_at_mention;
        if is_bare_mention && distchat_node::addressed(line.text(), self.own_nick).is_empty() {
            names.extend(self.own_nick.split_whitespace().next());
        }
        names
    }

    /// Returns the row above a reply's text: its folded thread, or the message that it answers.
    fn context(&self, head: &[Span<'static>], transcript: &Transcript, line: &Line) -> Option<Row> {
        if let Some(root) = transcript.root_of_row(line) {
            return Some(self.folded_thread(head, root, self.how_to_open(transcript, line)));
        }
        let quote = line.quote.as_ref().filter(|quote| Some(quote.key) != self.thread)?;
        Some(self.aside(head, &format!("↪ {}", self.quoted(quote.line.as_deref()))))
    }

    /// Alt-T opens the thread of the selected line, or else the last one on the screen.
    fn how_to_open(&self, transcript: &Transcript, row: &Line) -> &'static str {
        let mut later = transcript.entries().range(row.key.next()..);
        let is_meant = match self.selected {
            Some(selected) => selected == row.key,
            None => later.all(|(_, line)| !is_in_thread(line) || line.thread == row.thread),
        };
        if is_meant { " · Alt-T opens" } else { " · select, then Alt-T" }
    }

    fn folded_thread(&self, head: &[Span<'static>], root: &Line, how_to_open: &str) -> Row {
        let mut start = head.to_vec();
        start.push(Span::styled(format!("↳ {} replies", root.replies), self.theme.thread));
        if let Some(unread) = self.unread_replies.get(&root.key) {
            start.push(Span::styled(format!(" ({unread} new)"), self.theme.unread));
        }
        let quote_width = self.width.saturating_sub(span_columns(&start) + columns(how_to_open));
        let quote = fit(&format!(" to {}", self.quoted(Some(root))), quote_width);
        self.aside(&start, &(quote + how_to_open))
    }

    /// Returns the author and the start of a message that is answered.
    fn quoted(&self, line: Option<&Line>) -> String {
        let Some(line) = line.filter(|line| !line.muted) else { return "an earlier message".to_owned() };
        let start = visible_start(line.display_text().lines().next().unwrap_or_default(), QUOTE_CHARS);
        format!("{}: {start}", self.names.called(line))
    }

    /// Returns one dim row, cut at the edge.
    fn aside(&self, indent: &[Span<'static>], text: &str) -> Row {
        let taken: usize = indent.iter().map(Span::width).sum();
        let mut row = indent.to_vec();
        row.push(Span::styled(fit(text, self.width.saturating_sub(taken)), self.theme.dim));
        Row::from(row)
    }

    /// Returns the rows with the advice about a file. It is wrapped, since its end says what to do.
    fn file_advice(&self, indent: &[Span<'static>], line: &Line) -> Vec<Row> {
        let Some(advice) = files::advice(line) else { return Vec::new() };
        let needs_sender = line.body.file().is_some_and(words::needs_sender);
        let style = if needs_sender { self.theme.warning } else { self.theme.dim };
        let pieces = [(format!("↳ {advice}"), style)];
        let (rows, _) = wrap(indent.to_vec(), indent.to_vec(), &pieces, self.width, FOLDED_ROWS);
        rows
    }

    /// Returns the rows with the reactions to the line. Those of the selected line name their authors.
    fn reactions(&self, indent: &[Span<'static>], line: &Line) -> Vec<Row> {
        let counted = |reaction: &Reactions| {
            let own = if reaction.authors.contains(&self.own) { "*" } else { "" };
            format!("{} {}{own}", visible_start(&reaction.emoji, REACTION_CHARS), reaction.authors.len())
        };
        let reactions = line.split_reactions();
        if reactions.is_empty() {
            return Vec::new();
        } else if self.selected != Some(line.key) {
            return vec![self.aside(indent, &reactions.iter().map(counted).collect::<Vec<_>>().join("  "))];
        }
        let named = |reaction: &Reactions| {
            let names: Vec<_> = reaction.authors.iter().map(|author| self.names.of(*author)).collect();
            (format!("{} {}  ", counted(reaction), names.join(", ")), self.theme.dim)
        };
        let pieces: Vec<_> = reactions.iter().map(named).collect();
        let (mut rows, cut) = wrap(indent.to_vec(), indent.to_vec(), &pieces, self.width, FOLDED_ROWS);
        if cut {
            rows.push(self.aside(indent, "…"));
        }
        rows
    }
}

/// Like [`wrap`], for one paragraph below the other.
fn wrap_all(
    head: Vec<Span<'static>>,
    indent: &[Span<'static>],
    paragraphs: Vec<Paragraph>,
    width: usize,
    max_rows: usize,
) -> (Vec<Row>, bool) {
    let mut rows = Vec::new();
    let mut head = Some(head);
    for paragraph in paragraphs {
        let mut indent = indent;
        if paragraph.is_code && span_columns(indent) + paragraph.columns() > width {
            // Code that does not fit beside the names goes below them.
            rows.extend(head.take().map(Row::from));
            indent = &[];
        }
        let first = [head.take().unwrap_or_else(|| indent.to_vec()), paragraph.head].concat();
        let (more, is_cut) =
            wrap(first, [indent, &paragraph.indent].concat(), &paragraph.pieces, width, max_rows - rows.len());
        rows.extend(more);
        if is_cut {
            return (rows, true);
        }
    }
    (rows, false)
}

fn delivery_mark(delivery: Delivery) -> Option<String> {
    Some(match delivery {
        Delivery::Carried => "→".to_owned(),
        Delivery::Stored { on: 0, .. } => "○".to_owned(),
        Delivery::Stored { on, of } if on == of => "✓".to_owned(),
        // More than two digits would not fit into `MARK_WIDTH`.
        Delivery::Stored { on, of } => format!("✓{}/{}", on.min(99), of.min(99)),
        _ => return None,
    })
}
