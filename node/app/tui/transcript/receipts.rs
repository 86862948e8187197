//! On how many other disks a message is, and how this is shown.

/// On how many other disks a message of the user is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Disks {
    /// Not known.
    #[default]
    Unknown,
    /// A direct message that only third parties have, in an envelope.
    Carried,
    /// On this many disks, out of this many.
    On(usize, usize),
}

impl Disks {
    /// The width reserved for the mark. It is reserved from the start, so that a mark that comes later moves no row.
    pub(super) const COLUMNS: usize = 7;

    /// Whether further receipts may come.
    pub(crate) fn is_open(self) -> bool {
        match self {
            Self::Unknown | Self::Carried => true,
            Self::On(on, of) => on == 0 || on < of,
        }
    }

    /// Returns the mark behind the message.
    pub(crate) fn mark(self) -> Option<String> {
        match self {
            Self::Unknown => None,
            Self::Carried => Some("→".to_owned()),
            Self::On(0, _) => Some("○".to_owned()),
            Self::On(on, of) if on == of => Some("✓".to_owned()),
            Self::On(on, of) => Some(format!("✓{}/{}", on.min(99), of.min(99))),
        }
    }
}
