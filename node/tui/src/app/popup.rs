//! Popups over the chat: help, lists, search results, and questions.

use distchat_client::base::escape::visible;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::model::question::Answer;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Clear, Widget};

use super::App;
use super::draw::ClickTarget;
use super::list::{Item, ListPopup};
use super::question::OpenQuestion;
use crate::wrap::{Piece, columns, fit, span_columns, wrap};

/// The columns beside the content: a border and a blank on each side.
const BORDER_COLUMNS: usize = 4;
/// The rows of the upper and the lower border.
const BORDER_ROWS: usize = 2;
/// The columns for the dashes and blanks around the title.
const TITLE_MARGIN: usize = 4;
const MIN_WIDTH: u16 = 20;
/// How many rows a line can take.
const MAX_ROWS_PER_LINE: usize = 1_000;
/// If fewer columns are left beside the head of a search result, its text gets a row of its own.
const MIN_TEXT_WIDTH: usize = 30;

/// A popup over the chat.
#[derive(Debug)]
pub(crate) enum Popup {
    /// Lines to read, already escaped, and the number of the first row that is shown.
    Text { title: String, lines: Vec<String>, top: usize },
    /// Something to choose from.
    List(Box<ListPopup>),
    /// A question that waits for its answer.
    Question(OpenQuestion),
}

/// A row of a popup, and the index of the list's item or the question's choice that it shows.
type PopupRow = (Line<'static>, Option<usize>);

impl Popup {
    pub(super) fn text(title: &str, lines: Vec<String>) -> Self {
        Self::Text { title: title.to_owned(), lines, top: 0 }
    }

    /// Moves by `step` rows, or items of a list.
    pub(crate) fn scroll(&mut self, step: isize) {
        match self {
            // `top` may end up beyond the last row. `first_shown_row` corrects that in the next frame.
            Self::Text { top, .. } => *top = top.saturating_add_signed(step),
            Self::List(list) => list.at = list.at.saturating_add_signed(step).min(list.items.len().saturating_sub(1)),
            Self::Question(_) => {}
        }
    }

    /// Moves to the last rows, which are the newest.
    pub(super) fn at_end(mut self) -> Self {
        self.scroll(isize::MAX);
        self
    }

    /// Returns the title and the rows, of at most `width` columns.
    fn rows(&self, width: usize, teams: &TeamRooms) -> (String, Vec<PopupRow>) {
        let wrapped = |line: &str| {
            let pieces = [(line.to_owned(), Style::new())];
            let (rows, _) = wrap(Vec::new(), vec![Span::raw("  ")], &pieces, width, MAX_ROWS_PER_LINE);
            rows.into_iter().map(|row| (row, None))
        };
        match self {
            Self::Text { title, lines, .. } => {
                let all_fit = lines.iter().all(|line| columns(line) <= width);
                // In a narrow popup, the blanks between the columns of a table would take the place of its text.
                let rows = lines.iter().flat_map(|line| if all_fit { wrapped(line) } else { wrapped(&squeezed(line)) });
                (title.clone(), rows.collect())
            }
            Self::List(list) if list.items.is_empty() => {
                (list.title.clone(), wrapped("there is nothing here").collect())
            }
            Self::List(list) => {
                let items = list.items.iter().enumerate();
                let rows =
                    items.flat_map(|(at, item)| item_rows(item, width).into_iter().map(move |row| (row, Some(at))));
                (list.title.clone(), rows.collect())
            }
            Self::Question(OpenQuestion { question, at, .. }) => {
                let text = question.text.lines().chain([""]);
                let mut rows: Vec<PopupRow> =
                    text.flat_map(|line| wrapped(&visible(&teams.with_titles(line)))).collect();
                let labels = ["cancel".to_owned()].into_iter().chain(question.answers.iter().map(Answer::full_label));
                for (row, label) in labels.enumerate() {
                    let label =
                        format!("{} {}", if row == *at { "›" } else { " " }, visible(&teams.with_titles(&label)));
                    rows.extend(wrapped(&label).map(|(line, _)| (line, Some(row))));
                }
                rows.extend(wrapped("\nDown and Up choose, Enter confirms, Esc cancels."));
                (question.title.to_owned(), rows)
            }
        }
    }

    /// Returns the number of the first row to show, if `max_rows` rows fit on the screen. A text that is scrolled beyond
    /// its end is moved back.
    fn first_shown_row(&mut self, rows: &[PopupRow], max_rows: usize) -> usize {
        let top_row_for = |at| {
            let last = rows.iter().rposition(|(_, item)| *item == Some(at));
            last.map_or(0, |last| (last + 1).saturating_sub(max_rows))
        };
        match self {
            Self::Text { top, .. } => {
                *top = (*top).min(rows.len().saturating_sub(max_rows));
                *top
            }
            Self::List(list) => top_row_for(list.at),
            Self::Question(asked) => top_row_for(asked.at),
        }
    }

    /// Draws the popup in the middle of the screen.
    pub(super) fn draw(&mut self, buffer: &mut Buffer, area: Rect, app: &App, targets: &mut Vec<(Rect, ClickTarget)>) {
        let (title, rows) = self.rows(usize::from(area.width).saturating_sub(BORDER_COLUMNS), &app.node.teams);
        let window = centred_window(area, &title, &rows);
        let width = window.width;
        let max_rows = usize::from(window.height).saturating_sub(BORDER_ROWS);
        let first = self.first_shown_row(&rows, max_rows);
        let is_question = matches!(self, Self::Question(_));
        // The hint at the bottom names PageDown, which does not scroll a question.
        let has_more = first + max_rows < rows.len() && !is_question;
        let selected = match self {
            Self::List(list) => Some(list.at),
            Self::Question(asked) => Some(asked.at),
            Self::Text { .. } => None,
        };

        Clear.render(window, buffer);
        let inner_width = usize::from(width).saturating_sub(2);
        let edge = |text: &str| {
            let text = if text.is_empty() { String::new() } else { fit(&format!("─ {text} "), inner_width) };
            format!("{text}{}", "─".repeat(inner_width.saturating_sub(columns(&text))))
        };
        let foot = if has_more { "▼ PageDown" } else { "" };
        buffer.set_string(window.x, window.y, format!("┌{}┐", edge(&title)), app.theme.dim);
        buffer.set_string(window.x, window.bottom() - 1, format!("└{}┘", edge(foot)), app.theme.dim);
        for ((line, item), y) in rows.iter().skip(first).take(max_rows).zip(window.y + 1..) {
            buffer.set_string(window.x, y, "│", app.theme.dim);
            buffer.set_string(window.right() - 1, y, "│", app.theme.dim);
            buffer.set_line(window.x + 2, y, line, width.saturating_sub(BORDER_COLUMNS as u16));
            if let Some(item) = item {
                let row = Rect { x: window.x + 1, y, width: width.saturating_sub(2), height: 1 };
                if selected == Some(*item) {
                    buffer.set_style(row, app.theme.selected);
                }
                let target = if is_question { ClickTarget::Answer(*item) } else { ClickTarget::ListItem(*item) };
                targets.push((row, target));
            }
        }
    }
}

/// Returns the area of a popup with this content, including its border.
fn centred_window(screen: Rect, title: &str, rows: &[PopupRow]) -> Rect {
    let widest_row = rows.iter().map(|(row, _)| span_columns(&row.spans)).max().unwrap_or(0);
    let content_width = widest_row.max(columns(title) + TITLE_MARGIN);
    let wanted_width = u16::try_from(content_width + BORDER_COLUMNS).unwrap_or(u16::MAX);
    let width = wanted_width.clamp(MIN_WIDTH.min(screen.width), screen.width);
    let height = u16::try_from(rows.len() + BORDER_ROWS).unwrap_or(u16::MAX).min(screen.height);
    Rect { x: screen.x + (screen.width - width) / 2, y: screen.y + (screen.height - height) / 2, width, height }
}

/// Shortens each run of more than two blanks to two.
fn squeezed(line: &str) -> String {
    let parts = line.split("  ").map(str::trim).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join("  ")
}

fn item_rows(Item { head, text, .. }: &Item, width: usize) -> Vec<Line<'static>> {
    let head = spans(head);
    let head_width = span_columns(&head);
    if head_width == 0 {
        let (rows, _) = wrap(head, vec![Span::raw("  ")], text, width, MAX_ROWS_PER_LINE);
        rows
    } else if head_width + MIN_TEXT_WIDTH > width {
        let second_row = [vec![Span::raw("  ")], spans(text)].concat();
        vec![head.into(), second_row.into()]
    } else {
        let row = [head, vec![Span::raw(" ")], spans(text)].concat();
        vec![row.into()]
    }
}

fn spans(pieces: &[Piece]) -> Vec<Span<'static>> {
    pieces.iter().map(|(text, style)| Span::styled(text.clone(), *style)).collect()
}
