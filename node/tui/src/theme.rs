//! The colours: for a dark background, for a light one, for either, or none at all.

use distchat_node::AuthorId;
use ratatui::style::{Color, Modifier, Style};

/// Which colours to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ThemeChoice {
    /// As the terminal says, or else readable on any background.
    Auto,
    /// For a dark background.
    Dark,
    /// For a light background.
    Light,
    /// No colours.
    None,
}

/// The styles of everything on the screen.
#[derive(Clone, Debug)]
pub(super) struct Theme {
    /// The colours of names, as indices into the palette. Empty without colours.
    nicks: &'static [u8],
    /// For secondary things: times, tags, separators.
    pub(super) dim: Style,
    pub(super) day: Style,
    pub(super) unread: Style,
    pub(super) mention: Style,
    pub(super) link: Style,
    /// For the number of replies, which a click finds by this style.
    pub(super) thread: Style,
    /// No name has this colour, because a click finds a name by its colour.
    pub(super) code: Style,
    /// For something that is not as it seems, or not as it should be.
    pub(super) warning: Style,
    pub(super) error: Style,
    pub(super) selected: Style,
    pub(super) bar: Style,
    pub(super) good: Style,
    pub(super) strong: Style,
}

/// The colours of names. They are from the 256-colour palette, because users adapt the first 16 colours to their taste.
/// Each has a contrast of at least 4.5 to 1 with a black or a white background.
const ON_DARK: [u8; 12] = [203, 114, 179, 75, 176, 80, 215, 149, 111, 211, 147, 186];
const ON_LIGHT: [u8; 12] = [124, 22, 94, 25, 90, 23, 130, 58, 55, 161, 18, 52];
/// Each has a contrast of at least 4 to 1 with both.
const ON_EITHER: [u8; 10] = [162, 29, 27, 98, 30, 64, 131, 63, 31, 132];

impl Theme {
    /// [`ThemeChoice::Auto`] gives the colours for a background that is not known.
    pub(super) fn new(choice: ThemeChoice) -> Self {
        let plain = Style::new();
        let colour = |dark, light, either| match choice {
            ThemeChoice::Dark => Color::Indexed(dark),
            ThemeChoice::Light => Color::Indexed(light),
            ThemeChoice::Auto | ThemeChoice::None => Color::Indexed(either),
        };
        let coloured = |dark, light, either| plain.fg(colour(dark, light, either));
        let colourless = Self {
            nicks: &[],
            dim: plain.add_modifier(Modifier::DIM),
            day: plain.add_modifier(Modifier::DIM),
            unread: plain.add_modifier(Modifier::BOLD),
            mention: plain.add_modifier(Modifier::BOLD | Modifier::REVERSED),
            link: plain.add_modifier(Modifier::UNDERLINED),
            thread: plain.add_modifier(Modifier::UNDERLINED | Modifier::DIM),
            code: plain,
            warning: plain.add_modifier(Modifier::BOLD),
            error: plain.add_modifier(Modifier::BOLD),
            selected: plain.add_modifier(Modifier::REVERSED),
            bar: plain.add_modifier(Modifier::REVERSED),
            good: plain,
            strong: plain.add_modifier(Modifier::BOLD),
        };
        let (nicks, selected): (&[u8], _) = match choice {
            ThemeChoice::None => return colourless,
            ThemeChoice::Dark => (&ON_DARK, plain.bg(Color::Indexed(237))),
            ThemeChoice::Light => (&ON_LIGHT, plain.bg(Color::Indexed(253))),
            // The text's colour is not known, so no background is safe, and the selection is shown in reverse.
            ThemeChoice::Auto => (&ON_EITHER, colourless.selected),
        };
        Self {
            nicks,
            dim: coloured(245, 242, 243),
            day: coloured(245, 242, 243),
            unread: coloured(203, 160, 161).add_modifier(Modifier::BOLD),
            mention: coloured(222, 94, 130).add_modifier(Modifier::BOLD),
            code: coloured(180, 95, 97),
            warning: coloured(215, 94, 130),
            error: coloured(203, 160, 161),
            good: coloured(114, 22, 28),
            selected,
            bar: coloured(252, 236, 252).bg(colour(236, 254, 16)),
            ..colourless
        }
    }

    /// Returns the colour of an author's name, which is always the same.
    pub(super) fn nick(&self, author: AuthorId) -> Style {
        if self.nicks.is_empty() {
            return Style::new();
        }
        let number = author.0.iter().take(4).fold(0_usize, |number, byte| number << 8 | usize::from(*byte));
        Style::new().fg(Color::Indexed(self.nicks[number % self.nicks.len()]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BLACK: Color = Color::Indexed(16);
    const WHITE: Color = Color::Indexed(231);

    /// Returns the relative luminance of a colour of the palette, as WCAG defines it.
    fn luminance(colour: Color) -> f64 {
        let Color::Indexed(index @ 16..) = colour else { panic!("{colour:?} depends on the terminal") };
        let cube = [0, 95, 135, 175, 215, 255];
        let channels = match usize::from(index - 16) {
            grey @ 216.. => [8 + 10 * (grey - 216); 3],
            place => [cube[place / 36], cube[place / 6 % 6], cube[place % 6]],
        };
        let [red, green, blue] = channels.map(|channel| match channel as f64 / 255.0 {
            value @ ..=0.04045 => value / 12.92,
            value => ((value + 0.055) / 1.055).powf(2.4),
        });
        0.2126 * red + 0.7152 * green + 0.0722 * blue
    }

    fn contrast(one: Color, other: Color) -> f64 {
        let ratio = (luminance(one) + 0.05) / (luminance(other) + 0.05);
        ratio.max(1.0 / ratio)
    }

    #[test]
    fn every_colour_is_readable_on_its_background() {
        for (choice, background, least) in [
            (ThemeChoice::Dark, BLACK, 4.5),
            (ThemeChoice::Light, WHITE, 4.5),
            (ThemeChoice::Auto, BLACK, 4.0),
            (ThemeChoice::Auto, WHITE, 4.0),
        ] {
            let theme = Theme::new(choice);
            let marks = [theme.unread, theme.mention, theme.warning, theme.error, theme.good];
            let styles = marks.iter().chain([&theme.dim, &theme.day, &theme.code]);
            let names = theme.nicks.iter().copied().map(Color::Indexed);
            for colour in styles.map(|style| style.fg.unwrap()).chain(names) {
                assert!(contrast(colour, background) >= least, "{choice:?}: {colour:?} on {background:?}");
            }
            for style in marks.iter().chain([&theme.bar]) {
                assert!(contrast(style.fg.unwrap(), theme.bar.bg.unwrap()) >= 4.0, "{choice:?}: {style:?} in the bar");
            }
        }
    }
}
