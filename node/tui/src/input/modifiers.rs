//! Which of Ctrl and Alt are held with a key, as one value to match on.

use crossterm::event::{KeyEvent, KeyModifiers};

#[derive(Clone, Copy)]
pub(crate) enum Modifiers {
    /// Neither. Shift may be held in any of these cases.
    Plain,
    Ctrl,
    Alt,
    /// This is also the right Alt key of many keyboards, which types other characters.
    CtrlAlt,
}

impl Modifiers {
    pub(crate) fn of(key: KeyEvent) -> Self {
        let has_ctrl = key.modifiers.contains(KeyModifiers::CONTROL);
        let has_alt = key.modifiers.contains(KeyModifiers::ALT);
        match (has_ctrl, has_alt) {
            (false, false) => Self::Plain,
            (true, false) => Self::Ctrl,
            (false, true) => Self::Alt,
            (true, true) => Self::CtrlAlt,
        }
    }
}
