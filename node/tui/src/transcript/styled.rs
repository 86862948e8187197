//! Turns the markup of a text into styled paragraphs.

use std::ops::Range;

use distchat_client::base::markup::{self, Block, BlockKind, SpanStyle};
use distchat_node::addressed;
use ratatui::style::{Modifier, Style};
use ratatui::text::Span;

use crate::theme::Theme;
use crate::wrap::{Piece, columns, span_columns};

/// Text that begins on a new row.
#[derive(Default)]
pub(super) struct Paragraph {
    /// What stands before its first row, and before the others.
    pub(super) head: Vec<Span<'static>>,
    pub(super) indent: Vec<Span<'static>>,
    pub(super) pieces: Vec<Piece>,
    pub(super) is_code: bool,
}

impl Paragraph {
    /// Returns how many columns it needs so that none of its lines wraps.
    pub(super) fn columns(&self) -> usize {
        let text: String = self.pieces.iter().map(|(text, _)| text.as_str()).collect();
        span_columns(&self.indent) + text.lines().map(columns).max().unwrap_or(0)
    }
}

/// Returns the paragraphs of a text that follows `prefix`: at least one. Mentions of `names` are highlighted.
pub(super) fn paragraphs(prefix: Vec<Piece>, text: &str, names: &[&str], theme: &Theme) -> Vec<Paragraph> {
    let blocks = markup::parse(text).unwrap_or_else(|| vec![Block::plain(text)]);
    let mut paragraphs: Vec<_> = blocks.iter().map(|block| paragraph(block, names, theme)).collect();
    // A quote, a list or code begins on a row of its own, below the prefix.
    match paragraphs.first_mut() {
        Some(first) if first.head.is_empty() || prefix.is_empty() => {
            first.pieces.splice(..0, prefix);
        }
        _ => paragraphs.insert(0, Paragraph { pieces: prefix, ..Paragraph::default() }),
    }
    paragraphs
}

/// Returns a text in which these ranges stand out. They may overlap.
pub(crate) fn highlighted(text: &str, mut ranges: Vec<Range<usize>>, style: Style, theme: &Theme) -> Vec<Piece> {
    ranges.sort_by_key(|range| range.start);
    let mut pieces = Vec::new();
    let mut at = 0;
    // The part is empty if `start` is beyond `end`, which happens where ranges overlap.
    let part = |start: usize, end: usize| text.get(start..end).unwrap_or_default().to_owned();
    for Range { start, end } in ranges {
        pieces.extend([(part(at, start), style), (part(start.max(at), end), style.patch(theme.mention))]);
        at = at.max(end);
    }
    pieces.push((part(at, text.len()), style));
    pieces
}

fn paragraph(block: &Block, names: &[&str], theme: &Theme) -> Paragraph {
    let mut paragraph = Paragraph { is_code: block.kind == BlockKind::Code, ..Paragraph::default() };
    let Paragraph { head, indent, pieces, .. } = &mut paragraph;
    if block.quoted {
        head.push(Span::styled("▎ ", theme.dim));
    }
    if block.kind == BlockKind::Code {
        head.push(Span::styled("┆ ", theme.dim));
    }
    indent.clone_from(head);
    match block.kind {
        BlockKind::Bullet | BlockKind::Number => {
            let marker = if block.kind == BlockKind::Bullet { "•" } else { &block.label };
            let marker = format!("{}{marker} ", "  ".repeat(block.depth));
            indent.push(Span::raw(" ".repeat(columns(&marker))));
            head.push(Span::raw(marker));
        }
        BlockKind::Code if !block.label.is_empty() => pieces.push((format!("{}\n", block.label), theme.dim)),
        BlockKind::Code | BlockKind::Text => {}
    }
    let base = if block.kind == BlockKind::Code { theme.code } else { Style::new() };
    // Struck text keeps its tildes: many terminals silently ignore that style, which would reverse the meaning.
    let tilde = || ("~".to_owned(), theme.dim);
    let backtick = || ("`".to_owned(), theme.dim);
    let mut is_struck = false;
    for markup::Span { text, styles } in &block.spans {
        let was_struck = is_struck;
        is_struck = styles.contains(&SpanStyle::Strike);
        if is_struck != was_struck {
            pieces.push(tilde());
        }
        let style = styles.iter().fold(base, |style, each| match each {
            SpanStyle::Strike => style.add_modifier(Modifier::CROSSED_OUT),
            SpanStyle::Bold => style.add_modifier(Modifier::BOLD),
            SpanStyle::Italic => style.add_modifier(Modifier::ITALIC),
            SpanStyle::Code => style.patch(theme.code),
            // A click finds a link by exactly this style.
            SpanStyle::Link => theme.link,
        });
        // Without colours, only the backticks mark code.
        let keeps_backticks = styles.contains(&SpanStyle::Code) && theme.code == Style::new();
        if keeps_backticks {
            pieces.push(backtick());
        }
        let is_code = block.kind == BlockKind::Code || styles.contains(&SpanStyle::Code);
        let mut mentions = Vec::new();
        if !is_code && !block.quoted {
            mentions.extend(names.iter().flat_map(|name| addressed(text, name)));
        }
        pieces.extend(highlighted(text, mentions, style, theme));
        if keeps_backticks {
            pieces.push(backtick());
        }
    }
    if is_struck {
        pieces.push(tilde());
    }
    paragraph
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::theme::ThemeChoice;

    fn pieces(text: &str, choice: ThemeChoice) -> Vec<Piece> {
        paragraphs(Vec::new(), text, &[], &Theme::new(choice)).remove(0).pieces
    }

    #[test]
    fn struck_text_and_code_are_marked_without_styles() {
        let shown =
            |choice| pieces("~~not *now*~~ `ls` *ok*", choice).into_iter().map(|(text, _)| text).collect::<String>();
        assert_eq!(shown(ThemeChoice::None), "~not now~ `ls` ok");
        assert_eq!(shown(ThemeChoice::Dark), "~not now~ ls ok");
    }

    #[test]
    fn only_names_that_address_are_highlighted() {
        let theme = Theme::new(ThemeChoice::None);
        let text = "> @all\nWill, it will rain: `@all` \"@all\"";
        let shown = paragraphs(Vec::new(), text, &["will", "@all"], &theme);
        let pieces = shown.into_iter().flat_map(|paragraph| paragraph.pieces);
        let marked: Vec<String> = pieces.filter(|(_, style)| *style == theme.mention).map(|(text, _)| text).collect();
        assert_eq!(marked, ["Will"]);
    }

    #[test]
    fn markers_become_styles() {
        for (text, style) in
            [("*a*", Style::new().bold()), ("_a_", Style::new().italic()), ("~a~", Style::new().crossed_out())]
        {
            assert!(pieces(text, ThemeChoice::Dark).contains(&("a".to_owned(), style)), "{text}");
        }
    }
}
