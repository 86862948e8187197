//! Formats messages as rows of the transcript.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

use distchat_node::{AuthorId, Form, Key, Message, links, mentioned};
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use super::files::Files;
use super::names::{self, Names};
use super::notes::Notes;
use super::page::{Block, Layout};
use super::receipts::Disks;
use super::{Entry, Transcript, lateness};
use crate::client::clock::{self, Clock};
use crate::client::report::{DELETED, EDITED};
use crate::process::escape::{visible, visible_start};
use crate::tui::theme::Theme;
use crate::tui::wrap::{Piece, cells, columns, fit, span_columns, wrap};

/// How many rows of a message are shown before the rest is folded.
const FOLDED: usize = 16;
/// How many rows of a message are shown if the user has unfolded it.
const WHOLE: usize = 20_000;
/// From which width on names have a column of their own, and from which it is wider.
const ALIGNED: usize = 56;
const WIDE: usize = 96;

/// What determines how messages look.
pub(crate) struct Look<'a> {
    pub(crate) width: usize,
    pub(crate) clock: &'a Clock,
    pub(crate) theme: &'a Theme,
    pub(crate) names: &'a Names,
    pub(crate) notes: &'a Notes,
    pub(crate) files: &'a Files,
    pub(crate) own: AuthorId,
    pub(crate) own_nick: &'a str,
    /// The last message that was read. The line above new messages follows it.
    pub(crate) read: Option<Key>,
    pub(crate) selected: Option<Key>,
}

impl Layout for Look<'_> {
    fn block(&self, transcript: &Transcript, before: Option<&Entry>, entry: &Entry) -> Block {
        let message = &entry.message;
        let mut rows = self.lead(transcript, before, message);
        let lead = rows.len();
        let (head, indent) = self.head(message, transcript.concerns(message, self.own_nick));
        if let Form::Reply(to) = message.form {
            rows.push(self.quote(transcript, &head, to));
        }
        let most = if transcript.expanded.contains(&message.key) { WHOLE } else { FOLDED };
        let first = if rows.len() > lead { indent.clone() } else { head };
        let marked = message.own && self.width >= ALIGNED;
        let width = if marked { self.width - Disks::COLUMNS } else { self.width };
        let (mut text, cut) = wrap(first, indent.clone(), &self.text(entry, most), width, most);
        if let (Some(mark), Some(last)) = (entry.disks.mark().filter(|_| marked), text.last_mut()) {
            let missing = self.width.saturating_sub(span_columns(&last.spans) + columns(&mark));
            last.push_span(Span::styled(format!("{}{mark}", " ".repeat(missing)), self.theme.dim));
        }
        if cut {
            text.push(self.aside(&indent, "… more: select this and press Enter"));
        }
        rows.append(&mut text);
        rows.extend(self.files.row(entry).map(|state| self.aside(&indent, &state)));
        rows.extend(self.reactions(&indent, entry));
        if self.selected == Some(message.key) {
            for row in rows.iter_mut().skip(lead) {
                let missing = self.width.saturating_sub(row.width());
                row.push_span(" ".repeat(missing));
                row.style = self.theme.selected;
            }
        }
        match transcript.entries().range(message.key.next()..).next() {
            Some((next, _)) => rows.extend(self.notes(message.key..*next)),
            None if transcript.is_to_end() => rows.extend(self.notes(message.key..)),
            None => {}
        }
        Block { rows, lead }
    }
}

impl Look<'_> {
    /// Returns the rows between the message and the one before it.
    fn lead(&self, transcript: &Transcript, before: Option<&Entry>, message: &Message) -> Vec<Line<'static>> {
        let is_first = before.is_none() && transcript.is_from_start();
        let mut rows = if is_first { self.notes(..message.key) } else { Vec::new() };
        let day = self.clock.date(message.time.millis());
        let new_day = match before {
            Some(before) => self.clock.date(before.message.time.millis()) != day,
            None => transcript.is_from_start(),
        };
        if new_day {
            rows.push(self.rule(&clock::day(day), self.theme.day));
        }
        if let Some(read) = self.read
            && before.is_some_and(|before| before.message.key <= read)
            && message.key > read
        {
            rows.push(self.rule("new", self.theme.unread));
        }
        rows
    }

    /// Returns the rows of the notes at these places.
    pub(crate) fn notes(&self, places: impl RangeBounds<Key>) -> Vec<Line<'static>> {
        let row = |note| Line::from(Span::styled(fit(&format!("      · {note}"), self.width), self.theme.dim));
        self.notes.lines(places, self.names).into_iter().map(row).collect()
    }

    fn rule(&self, text: &str, style: Style) -> Line<'static> {
        let text = format!(" {text} ");
        let left = self.width.saturating_sub(columns(&text)) / 2;
        let right = self.width.saturating_sub(columns(&text) + left);
        Line::styled(format!("{}{text}{}", "─".repeat(left), "─".repeat(right)), style)
    }

    /// Returns what stands before the text: in its first row, and in the others.
    fn head(&self, message: &Message, concerns_reader: bool) -> (Vec<Span<'static>>, Vec<Span<'static>>) {
        let theme = self.theme;
        let time = Span::styled(self.clock.time(message.time.millis()), theme.dim);
        let column = match self.width {
            WIDE.. => 18,
            ALIGNED.. => 16,
            _ => {
                let mut head = vec![time, Span::raw(" ")];
                match message.form {
                    Form::Action => head.push(Span::styled("*", self.theme.nick(message.author))),
                    Form::Text | Form::Reply(_) => head.extend(self.name(message, 20)),
                }
                head.push(Span::raw(" "));
                return (head, vec![Span::raw("  ")]);
            }
        };
        let bar = if concerns_reader {
            Span::styled(" ┃ ", theme.mention.remove_modifier(Modifier::REVERSED))
        } else {
            Span::styled(" │ ", theme.dim)
        };
        let name = match message.form {
            Form::Action => vec![Span::styled("*", theme.nick(message.author))],
            Form::Text | Form::Reply(_) => self.name(message, column),
        };
        let missing = column.saturating_sub(span_columns(&name));
        // A terminal may need more columns for the name than the frame has cells.
        let spare = span_columns(&name).saturating_sub(name.iter().map(|span| cells(&span.content)).sum());
        let mut head = vec![time, Span::raw(" ".repeat(missing + 1))];
        head.extend(name);
        head.extend([Span::raw(" ".repeat(spare)), bar.clone()]);
        (head, vec![Span::raw(" ".repeat(6 + column)), bar])
    }

    /// Returns the author's name, in at most `width` columns.
    fn name(&self, message: &Message, width: usize) -> Vec<Span<'static>> {
        let Message { author, nick, nick_shared, own, .. } = message;
        let doubtful = self.names.is_doubtful(*author, nick);
        let tag = names::tag(*author, doubtful || *nick_shared);
        let mut style = self.theme.nick(*author);
        if *own {
            style = style.add_modifier(Modifier::BOLD);
        }
        let mark = if doubtful { "≈" } else { "" };
        // Authors without a name go by these digits.
        if *nick == author.short() {
            return vec![Span::styled(nick.clone(), style)];
        }
        let nick = fit(&visible_start(nick, 32), width.saturating_sub(1 + tag.len() + columns(mark)));
        vec![
            Span::styled(mark, self.theme.warning),
            Span::styled(nick, style),
            Span::styled(format!("·{tag}"), if doubtful { self.theme.warning } else { self.theme.dim }),
        ]
    }

    fn text(&self, Entry { message, edited, .. }: &Entry, most: usize) -> Vec<Piece> {
        // More than this cannot be visible: a column holds at most a few code points.
        let most = most.saturating_mul(self.width).saturating_mul(8);
        let end = message.text.char_indices().nth(most).map_or(message.text.len(), |(end, _)| end);
        let text = message.text.get(..end).unwrap_or_default().replace('\t', "    ");
        let lines: Vec<_> = text.split('\n').map(visible).collect();
        let mut pieces = Vec::new();
        if message.form == Form::Action {
            pieces.extend(self.name(message, 32).into_iter().map(|span| (span.content.into_owned(), span.style)));
            pieces.push((" ".to_owned(), Style::new()));
        }
        self.highlighted(lines.join("\n").trim_end_matches('\n'), message.own, &mut pieces);
        if message.text.is_empty() || *edited {
            pieces.push(((if *edited { EDITED } else { DELETED }).to_owned(), self.theme.dim));
        }
        if let Some(delay) = lateness(message) {
            let about = clock::about(u64::try_from(delay.as_millis()).unwrap_or(u64::MAX));
            pieces.push((format!(" ({about} late)"), self.theme.warning));
        }
        pieces
    }

    /// Appends the text to `pieces`, with links and mentions of the reader highlighted.
    fn highlighted(&self, text: &str, own: bool, pieces: &mut Vec<Piece>) {
        let mut marks: BTreeMap<usize, (usize, Style)> =
            links(text).into_iter().map(|link| (link.start, (link.end, self.theme.link))).collect();
        if !own {
            for range in mentioned(text, self.own_nick) {
                marks.entry(range.start).or_insert((range.end, self.theme.mention));
            }
        }
        let mut at = 0;
        for (start, (end, style)) in marks {
            if start < at {
                continue;
            }
            pieces.push((text.get(at..start).unwrap_or_default().to_owned(), Style::new()));
            pieces.push((text.get(start..end).unwrap_or_default().to_owned(), style));
            at = end;
        }
        pieces.push((text.get(at..).unwrap_or_default().to_owned(), Style::new()));
    }

    /// Returns a row with the start of the message that a reply answers.
    fn quote(&self, transcript: &Transcript, head: &[Span<'static>], to: Key) -> Line<'static> {
        let text = match transcript.entries().get(&to) {
            Some(Entry { message, .. }) => {
                let start = message.text.lines().next().unwrap_or(DELETED);
                format!("↪ {}: {}", self.names.called(message), visible_start(start, 200))
            }
            None => "↪ an earlier message".to_owned(),
        };
        let taken: usize = head.iter().map(Span::width).sum();
        let mut row = head.to_vec();
        row.push(Span::styled(fit(&text, self.width.saturating_sub(taken)), self.theme.dim));
        Line::from(row)
    }

    fn aside(&self, indent: &[Span<'static>], text: &str) -> Line<'static> {
        let taken: usize = indent.iter().map(Span::width).sum();
        let mut row = indent.to_vec();
        row.push(Span::styled(fit(text, self.width.saturating_sub(taken)), self.theme.dim));
        Line::from(row)
    }

    /// Returns a row with the reactions to the message, if there are any.
    fn reactions(&self, indent: &[Span<'static>], entry: &Entry) -> Option<Line<'static>> {
        let mut counts: BTreeMap<&str, (Key, usize, bool)> = BTreeMap::new();
        for reaction in entry.reactions.iter().filter(|reaction| !reaction.emoji.is_empty()) {
            let own = reaction.author == self.own;
            let count = counts.entry(&reaction.emoji).or_insert((reaction.key, 0, false));
            *count = (count.0.min(reaction.key), count.1 + 1, count.2 || own);
        }
        let mut counts: Vec<_> = counts.into_iter().collect();
        counts.sort_unstable_by_key(|(_, (first, ..))| *first);
        let shown: Vec<String> = counts
            .iter()
            .map(|(emoji, (_, count, own))| {
                format!("{} {count}{}", visible_start(emoji, 12), if *own { "*" } else { "" })
            })
            .collect();
        (!shown.is_empty()).then(|| self.aside(indent, &shown.join("  ")))
    }
}
