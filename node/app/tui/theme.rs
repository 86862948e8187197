//! The colours: for a dark background, for a light one, or none at all.

use distchat_node::AuthorId;
use ratatui::style::{Color, Modifier, Style};

/// Which colours to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Ground {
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
    nicks: &'static [u8],
    /// For secondary things: times, tags, separators.
    pub(super) dim: Style,
    pub(super) day: Style,
    pub(super) unread: Style,
    pub(super) mention: Style,
    pub(super) link: Style,
    /// For the number of replies, which a click finds by this style.
    pub(super) thread: Style,
    /// Its colour is no name's, because a click finds a name by its colour.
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

impl Theme {
    pub(super) fn new(ground: Ground) -> Self {
        let plain = Style::new();
        let colour = |dark, light| Color::Indexed(if ground == Ground::Dark { dark } else { light });
        let coloured = |dark, light| plain.fg(colour(dark, light));
        let none = Self {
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
        if ground == Ground::None {
            return none;
        }
        Self {
            nicks: if ground == Ground::Dark { &ON_DARK } else { &ON_LIGHT },
            dim: coloured(245, 242),
            day: coloured(245, 242),
            unread: coloured(203, 160).add_modifier(Modifier::BOLD),
            mention: coloured(222, 130).add_modifier(Modifier::BOLD),
            code: coloured(180, 95),
            warning: coloured(215, 130),
            error: coloured(203, 160),
            good: coloured(114, 28),
            selected: plain.bg(colour(237, 253)),
            bar: coloured(252, 236).bg(colour(236, 252)),
            ..none
        }
    }

    /// Returns the colour of an author's name, which is always the same.
    pub(super) fn nick(&self, author: AuthorId) -> Style {
        let number = author.0.iter().take(4).fold(0_usize, |number, byte| number << 8 | usize::from(*byte));
        let colour = self.nicks.get(number.checked_rem(self.nicks.len()).unwrap_or(0));
        colour.map_or(Style::new(), |colour| Style::new().fg(Color::Indexed(*colour)))
    }
}
