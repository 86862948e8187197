//! Draws frame and block characters as shapes. As letters, they would leave gaps between the cells in most fonts.

use std::fmt::Write as _;

use super::Rgb;

/// Frame characters, with the strength of their line to each side: up, right, down, left; 1 is light, 2 heavy.
const FRAMES: [(char, [u8; 4]); 26] = [
    ('─', [0, 1, 0, 1]),
    ('━', [0, 2, 0, 2]),
    ('│', [1, 0, 1, 0]),
    ('┃', [2, 0, 2, 0]),
    ('┌', [0, 1, 1, 0]),
    ('┏', [0, 2, 2, 0]),
    ('┐', [0, 0, 1, 1]),
    ('┓', [0, 0, 2, 2]),
    ('└', [1, 1, 0, 0]),
    ('┗', [2, 2, 0, 0]),
    ('┘', [1, 0, 0, 1]),
    ('┛', [2, 0, 0, 2]),
    ('├', [1, 1, 1, 0]),
    ('┣', [2, 2, 2, 0]),
    ('┤', [1, 0, 1, 1]),
    ('┫', [2, 0, 2, 2]),
    ('┬', [0, 1, 1, 1]),
    ('┳', [0, 2, 2, 2]),
    ('┴', [1, 1, 0, 1]),
    ('┻', [2, 2, 0, 2]),
    ('┼', [1, 1, 1, 1]),
    ('╋', [2, 2, 2, 2]),
    ('╴', [0, 0, 0, 1]),
    ('╵', [1, 0, 0, 0]),
    ('╶', [0, 1, 0, 0]),
    ('╷', [0, 0, 1, 0]),
];
const ROUND: [(char, [u8; 4]); 4] =
    [('╭', [0, 1, 1, 0]), ('╮', [0, 0, 1, 1]), ('╰', [1, 1, 0, 0]), ('╯', [1, 0, 0, 1])];

/// A rectangle, in pixels.
#[derive(Clone, Copy)]
pub(super) struct Rect {
    pub(super) x: u32,
    pub(super) y: u32,
    pub(super) width: u32,
    pub(super) height: u32,
}

/// Draws a frame or block character into a cell. Returns false if the text is not one.
pub(super) fn draw(svg: &mut String, text: &str, cell: Rect, ink: Rgb) -> bool {
    let Ok(c) = text.parse::<char>() else { return false };
    let find = |list: &[(char, [u8; 4])]| list.iter().find(|(own, _)| *own == c).map(|(_, arms)| *arms);
    if let Some(arms) = find(&FRAMES) {
        let width = arms.into_iter().max().unwrap_or(1);
        path(svg, &straight(arms, cell), width, ink);
    } else if let Some(arms) = find(&ROUND) {
        path(svg, &round(arms, cell), 1, ink);
    } else if let Some(Rect { x, y, width, height }) = block(c, cell) {
        let opacity = match c {
            '░' => r#" fill-opacity=".25""#,
            '▒' => r#" fill-opacity=".50""#,
            '▓' => r#" fill-opacity=".75""#,
            _ => "",
        };
        // Writing to a string cannot fail.
        let _ = writeln!(svg, r#"<rect x="{x}" y="{y}" width="{width}" height="{height}" fill="{ink}"{opacity}/>"#);
    } else {
        return false;
    }
    true
}

fn path(svg: &mut String, path: &str, width: u8, ink: Rgb) {
    // Writing to a string cannot fail.
    let _ = writeln!(svg, r#"<path d="{path}" stroke="{ink}" stroke-width="{width}" fill="none"/>"#);
}

/// Returns the middle of a cell. It is the middle of a pixel, so that light lines are sharp.
fn middle(Rect { x, y, width, height }: Rect) -> (String, String) {
    (format!("{}.5", x + width / 2), format!("{}.5", y + height / 2))
}

fn straight(arms: [u8; 4], cell: Rect) -> String {
    let (x, y) = middle(cell);
    let ends = [
        format!("V{}", cell.y),
        format!("H{}", cell.x + cell.width),
        format!("V{}", cell.y + cell.height),
        format!("H{}", cell.x),
    ];
    arms.into_iter().zip(ends).filter(|(arm, _)| *arm > 0).map(|(_, end)| format!("M{x} {y}{end}")).collect()
}

/// Returns the path of a round corner: a quarter of a circle as wide as half a cell, and a straight line from there.
fn round(arms: [u8; 4], cell: Rect) -> String {
    let (x, y) = middle(cell);
    let [up, right, _, _] = arms;
    let from = if up > 0 { cell.y } else { cell.y + cell.height };
    let half_way = cell.y + cell.height / 2;
    let bend = if up > 0 { half_way - 4 } else { half_way + 5 };
    let end = if right > 0 { cell.x + cell.width } else { cell.x };
    format!("M{x} {from}V{bend}Q{x} {y} {end} {y}")
}

/// Returns the part of a cell that a block character covers.
fn block(c: char, cell: Rect) -> Option<Rect> {
    let code = u32::from(c);
    Some(match c {
        '▀' => Rect { height: cell.height / 2, ..cell },
        '▁'..='█' => {
            let eighths = code - 0x2580;
            let height = (cell.height * eighths).div_ceil(8);
            Rect { y: cell.y + cell.height - height, height, ..cell }
        }
        '▉'..='▏' => {
            let eighths = 0x2590 - code;
            Rect { width: (cell.width * eighths).div_ceil(8), ..cell }
        }
        '▐' => Rect { x: cell.x + cell.width / 2, width: cell.width - cell.width / 2, ..cell },
        '░'..='▓' => cell,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(text: &str) -> String {
        let mut svg = String::new();
        draw(&mut svg, text, Rect { x: 9, y: 19, width: 9, height: 19 }, Rgb(0, 0, 0));
        svg.lines().next().unwrap_or_default().to_owned()
    }

    #[test]
    fn lines_meet_those_of_the_neighbours() {
        for (text, expect) in [
            ("│", r##"<path d="M13.5 28.5V19M13.5 28.5V38" stroke="#000000" stroke-width="1" fill="none"/>"##),
            ("━", r##"<path d="M13.5 28.5H18M13.5 28.5H9" stroke="#000000" stroke-width="2" fill="none"/>"##),
            ("╭", r##"<path d="M13.5 38V33Q13.5 28.5 18 28.5" stroke="#000000" stroke-width="1" fill="none"/>"##),
            ("╯", r##"<path d="M13.5 19V24Q13.5 28.5 9 28.5" stroke="#000000" stroke-width="1" fill="none"/>"##),
            ("█", r##"<rect x="9" y="19" width="9" height="19" fill="#000000"/>"##),
            ("▄", r##"<rect x="9" y="28" width="9" height="10" fill="#000000"/>"##),
            ("▌", r##"<rect x="9" y="19" width="5" height="19" fill="#000000"/>"##),
            ("▐", r##"<rect x="13" y="19" width="5" height="19" fill="#000000"/>"##),
            ("░", r##"<rect x="9" y="19" width="9" height="19" fill="#000000" fill-opacity=".25"/>"##),
            ("a", ""),
            ("─\u{301}", ""),
            ("", ""),
        ] {
            assert_eq!(drawn(text), expect, "{text}");
        }
    }
}
