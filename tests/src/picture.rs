//! Pictures of a terminal's screen, as SVG.
//!
//! They look the same with every font. Each word has a fixed column and width, and characters that are drawings
//! (frames, bars) are drawn as lines. The same screen always gives the same bytes.

mod lines;
mod palette;

use std::fmt::Write as _;

pub use palette::{Palette, Rgb};

use crate::Screen;

/// A cell's width and height in pixels. In most monospaced fonts, letters of 15 pixels are 9 wide.
const CELL_WIDTH: u32 = 9;
const CELL_HEIGHT: u32 = 19;
const FONT_SIZE: u32 = 15;
/// The letters' baseline, in pixels from the upper edge of the cell.
const BASELINE: u32 = 14;
const UNDERLINE: u32 = 16;
/// The space between the window's edge and the screen.
const PADDING: u32 = 12;
const TITLE_BAR: u32 = 32;
const FONTS: &str = "ui-monospace,'DejaVu Sans Mono','Cascadia Mono',Menlo,Consolas,monospace";

/// Writing to a string cannot fail.
macro_rules! draw {
    ($($argument:tt)*) => { _ = writeln!($($argument)*) };
}

/// How a cell looks, with all colours and attributes resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CellStyle {
    ink: Rgb,
    ground: Rgb,
    bold: bool,
    italic: bool,
    underline: bool,
}

/// A cell and its position in the row.
struct PlacedCell<'a> {
    column: u32,
    width: u32,
    text: &'a str,
    style: CellStyle,
}

impl PlacedCell<'_> {
    fn end(&self) -> u32 {
        self.column + self.width
    }
}

/// Draws the screen as SVG, in a window with this title.
pub fn svg(screen: &Screen, title: &str, palette: &Palette) -> String {
    let (columns, rows) = screen.size();
    let left = PADDING;
    let top = TITLE_BAR + PADDING / 2;
    let width = u32::from(columns) * CELL_WIDTH + 2 * PADDING;
    let height = top + u32::from(rows) * CELL_HEIGHT + PADDING;
    let mut svg = String::new();
    draw!(
        svg,
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" font-family="{FONTS}" font-size="{FONT_SIZE}">"#
    );
    draw_window(&mut svg, (width, height), title, palette);
    draw!(svg, r#"<g transform="translate({left} {top})">"#);
    for row in 0..rows {
        let cells = cells(screen, row, palette);
        let y = u32::from(row) * CELL_HEIGHT;
        draw_backgrounds(&mut svg, &cells, y, palette);
        draw_letters(&mut svg, &cells, y);
    }
    draw!(svg, "</g>\n</svg>");
    svg
}

fn draw_window(svg: &mut String, (width, height): (u32, u32), title: &str, palette: &Palette) {
    let inner = width - 1;
    let middle = TITLE_BAR / 2;
    draw!(svg, "<title>{}</title>", escaped(title));
    let ground = palette.ground;
    let frame = palette.frame;
    draw!(
        svg,
        r#"<rect x=".5" y=".5" width="{inner}" height="{}" rx="8" fill="{ground}" stroke="{frame}"/>"#,
        height - 1
    );
    draw!(
        svg,
        r#"<path d="M.5 {TITLE_BAR}V8.5a8 8 0 0 1 8-8H{}a8 8 0 0 1 8 8V{TITLE_BAR}z" fill="{frame}"/>"#,
        width - 9
    );
    for (number, colour) in palette.buttons.iter().enumerate() {
        draw!(svg, r#"<circle cx="{}" cy="{middle}" r="6" fill="{colour}"/>"#, 20 + 20 * number);
    }
    let x = width / 2;
    let y = middle + 5;
    let title = escaped(title);
    draw!(
        svg,
        r#"<text x="{x}" y="{y}" text-anchor="middle" font-family="sans-serif" font-size="13" fill="{}">{title}</text>"#,
        palette.title
    );
}

/// Returns the cells of a row. The one under the cursor has the cursor's colours.
fn cells<'a>(screen: &'a Screen, row: u16, palette: &Palette) -> Vec<PlacedCell<'a>> {
    let (columns, _) = screen.size();
    let mut cells = Vec::new();
    for column in (0..columns).filter(|&column| !screen.cell(column, row).is_wide_continuation()) {
        let cell = screen.cell(column, row);
        let bold = cell.bold();
        let mut ink = palette.ink(cell.fgcolor());
        let mut ground = palette.ground(cell.bgcolor());
        if cell.inverse() {
            std::mem::swap(&mut ink, &mut ground);
        }
        if cell.dim() {
            ink = ink.mixed(ground);
        }
        if screen.cursor_visible() && screen.cursor() == (column, row) {
            ink = palette.ground;
            ground = palette.cursor;
        }
        let style = CellStyle { ink, ground, bold, italic: cell.italic(), underline: cell.underline() };
        let width = if cell.is_wide() { 2 } else { 1 };
        cells.push(PlacedCell { column: column.into(), width, text: cell.contents(), style });
    }
    cells
}

/// Draws backgrounds and underlines, with one rectangle for adjacent cells that look alike.
fn draw_backgrounds(svg: &mut String, cells: &[PlacedCell<'_>], y: u32, palette: &Palette) {
    for run in cells.chunk_by(|one, next| one.style.ground == next.style.ground) {
        let x = run[0].column * CELL_WIDTH;
        let width = extent(run);
        let ground = run[0].style.ground;
        if ground != palette.ground {
            draw!(svg, r#"<rect x="{x}" y="{y}" width="{width}" height="{}" fill="{ground}"/>"#, CELL_HEIGHT);
        }
    }
    let line = |cell: &PlacedCell<'_>| cell.style.underline.then_some(cell.style.ink);
    for run in cells.chunk_by(|one, next| line(one) == line(next)) {
        if let Some(ink) = line(&run[0]) {
            let x = run[0].column * CELL_WIDTH;
            let width = extent(run);
            draw!(svg, r#"<rect x="{x}" y="{}" width="{width}" height="1" fill="{ink}"/>"#, y + UNDERLINE);
        }
    }
}

fn extent(run: &[PlacedCell<'_>]) -> u32 {
    (run[run.len() - 1].end() - run[0].column) * CELL_WIDTH
}

/// Draws the text. Letters are drawn word by word. Each character that may have another width in another font is drawn
/// by itself.
fn draw_letters(svg: &mut String, cells: &[PlacedCell<'_>], y: u32) {
    let together =
        |one: &PlacedCell<'_>, next: &PlacedCell<'_>| one.style == next.style && is_letter(one) && is_letter(next);
    for run in cells.chunk_by(together).filter(|run| !run[0].text.trim().is_empty()) {
        let style = run[0].style;
        let x = run[0].column * CELL_WIDTH;
        let cell = lines::Rect { x, y, width: CELL_WIDTH, height: CELL_HEIGHT };
        let was_drawn_as_shape = lines::draw(svg, run[0].text, cell, style.ink);
        if was_drawn_as_shape {
            continue;
        }
        let text: String = run.iter().map(|cell| escaped(cell.text)).collect();
        let bold = if style.bold { r#" font-weight="bold""# } else { "" };
        let italic = if style.italic { r#" font-style="italic""# } else { "" };
        let y = y + BASELINE;
        let width = extent(run);
        let ink = style.ink;
        draw!(
            svg,
            r#"<text x="{x}" y="{y}" textLength="{width}" lengthAdjust="spacingAndGlyphs" fill="{ink}"{bold}{italic}>{text}</text>"#
        );
    }
}

/// Returns whether a cell holds a letter that has the usual width in every monospaced font.
fn is_letter(cell: &PlacedCell<'_>) -> bool {
    let mut all = cell.text.chars();
    let first = all.next().is_some_and(|c| c > ' ' && c < '\u{250}');
    first && all.next().is_none()
}

fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for c in text.chars() {
        match c {
            '<' => escaped += "&lt;",
            '>' => escaped += "&gt;",
            '&' => escaped += "&amp;",
            '"' => escaped += "&quot;",
            // XML has no way to write these.
            '\u{0}'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{fffe}' | '\u{ffff}' => escaped.push('\u{fffd}'),
            c => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what is drawn of the screen, without the window.
    fn drawn(size: (u16, u16), bytes: &str, palette: &Palette) -> String {
        let svg = svg(&Screen::of(size, bytes.as_bytes()), "a title", palette);
        let (_, screen) = svg.split_once("<g transform=\"translate(12 38)\">\n").unwrap();
        screen.strip_suffix("</g>\n</svg>\n").unwrap().to_owned()
    }

    #[test]
    fn small_screen_renders_as_expected() {
        let screen = "\x1b[31mred\x1b[0m a<b\r\n\x1b[44;1m日b\x1b[0m \x1b[4;2mx y\x1b[0m\x1b[7m \x1b[0m\x1b[?25l";
        let expect = "\
<text x=\"0\" y=\"14\" textLength=\"27\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#f28b82\">red</text>
<text x=\"36\" y=\"14\" textLength=\"27\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#d8dee6\">a&lt;b</text>
<rect x=\"0\" y=\"19\" width=\"27\" height=\"19\" fill=\"#7aa7f0\"/>
<rect x=\"63\" y=\"19\" width=\"9\" height=\"19\" fill=\"#d8dee6\"/>
<rect x=\"36\" y=\"35\" width=\"27\" height=\"1\" fill=\"#91969e\"/>
<text x=\"0\" y=\"33\" textLength=\"18\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#d8dee6\" font-weight=\"bold\">日</text>
<text x=\"18\" y=\"33\" textLength=\"9\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#d8dee6\" font-weight=\"bold\">b</text>
<text x=\"36\" y=\"33\" textLength=\"9\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#91969e\">x</text>
<text x=\"54\" y=\"33\" textLength=\"9\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#91969e\">y</text>
";
        assert_eq!(drawn((10, 2), screen, &Palette::DARK), expect);
    }

    #[test]
    fn the_cursor_is_a_block_with_the_letter_in_it() {
        let expect = "\
<rect x=\"9\" y=\"0\" width=\"9\" height=\"19\" fill=\"#1f2328\"/>
<text x=\"0\" y=\"14\" textLength=\"9\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#1f2328\">a</text>
<text x=\"9\" y=\"14\" textLength=\"9\" lengthAdjust=\"spacingAndGlyphs\" fill=\"#ffffff\">b</text>
";
        assert_eq!(drawn((4, 1), "ab\x1b[1;2H", &Palette::LIGHT), expect);
    }

    #[test]
    fn frames_are_lines_and_not_letters() {
        let picture = drawn((4, 1), "┌─┐\x1b[?25l", &Palette::DARK);
        assert_eq!((picture.matches("<path").count(), picture.matches("<text").count()), (3, 0), "{picture}");
    }

    #[test]
    fn the_window_has_its_title_and_its_size() {
        let picture = svg(&Screen::of((80, 24), b""), "rooms & <people>", &Palette::DARK);
        assert!(
            picture.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"744\" height=\"506\""),
            "{picture}"
        );
        assert!(picture.contains("<title>rooms &amp; &lt;people&gt;</title>"));
        assert_eq!(picture, svg(&Screen::of((80, 24), b""), "rooms & <people>", &Palette::DARK));
    }
}
