//! Reads the input records of the Windows console.
//!
//! crossterm's reader also pairs the two halves of an emoji when their keys are released, and so drops the emoji.

use std::io;
use std::time::{Duration, Instant};

use crossterm::event::{Event, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use crossterm_winapi::{Console, ControlKeyState, EventFlags, Handle, InputRecord, ScreenBuffer};

use super::console_keys::{KeyDecoder, KeyRecord};

/// The console has no safe way to wait for input with a time limit, so it is asked this often.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// The bits of `dwControlKeyState`, for the left and the right key.
const MODIFIER_BITS: [(u32, KeyModifiers); 3] =
    [(0x03, KeyModifiers::ALT), (0x0c, KeyModifiers::CONTROL), (0x10, KeyModifiers::SHIFT)];

pub(super) struct ConsoleInput {
    console: Console,
    keys: KeyDecoder,
    is_left_button_down: bool,
}

impl ConsoleInput {
    pub(super) fn open() -> io::Result<Self> {
        let console = Console::from(Handle::current_in_handle()?);
        Ok(Self { console, keys: KeyDecoder::default(), is_left_button_down: false })
    }

    /// Blocks.
    pub(super) fn read(&mut self) -> io::Result<Event> {
        loop {
            if let Some(event) = self.read_record()? {
                return Ok(event);
            }
        }
    }

    /// Blocks for at most this long.
    pub(super) fn read_within(&mut self, timeout: Duration) -> io::Result<Option<Event>> {
        let deadline = Instant::now() + timeout;
        loop {
            if self.console.number_of_console_input_events()? > 0 {
                if let Some(event) = self.read_record()? {
                    return Ok(Some(event));
                }
            } else if Instant::now() < deadline {
                std::thread::sleep(POLL_INTERVAL);
            } else {
                return Ok(None);
            }
        }
    }

    /// Returns `None` for a record that means nothing to the chat.
    fn read_record(&mut self) -> io::Result<Option<Event>> {
        Ok(match self.console.read_single_input_event()? {
            InputRecord::KeyEvent(key) => {
                let modifiers = modifiers(key.control_key_state);
                let record =
                    KeyRecord { is_down: key.key_down, key: key.virtual_key_code, unit: key.u_char, modifiers };
                self.keys.decode(record).map(Event::Key)
            }
            InputRecord::MouseEvent(mouse) => self.mouse(mouse)?.map(Event::Mouse),
            InputRecord::WindowBufferSizeEvent(resized) => {
                Some(Event::Resize(resized.size.x.unsigned_abs(), resized.size.y.unsigned_abs()))
            }
            InputRecord::FocusEvent(focus) if focus.set_focus => Some(Event::FocusGained),
            InputRecord::FocusEvent(_) => Some(Event::FocusLost),
            InputRecord::MenuEvent(_) => None,
        })
    }

    fn mouse(&mut self, mouse: crossterm_winapi::MouseEvent) -> io::Result<Option<MouseEvent>> {
        let buttons = mouse.button_state;
        let was_down = std::mem::replace(&mut self.is_left_button_down, buttons.left_button());
        let is_click = buttons.left_button() && !was_down;
        let kind = match mouse.event_flags {
            EventFlags::PressOrRelease | EventFlags::DoubleClick if is_click => MouseEventKind::Down(MouseButton::Left),
            EventFlags::MouseWheeled if buttons.scroll_down() => MouseEventKind::ScrollDown,
            EventFlags::MouseWheeled => MouseEventKind::ScrollUp,
            _ => return Ok(None),
        };
        // The console counts rows from the start of its buffer.
        let window_top = ScreenBuffer::current()?.info()?.terminal_window().top;
        let row = u16::try_from(mouse.mouse_position.y.saturating_sub(window_top)).unwrap_or(0);
        let column = u16::try_from(mouse.mouse_position.x).unwrap_or(0);
        Ok(Some(MouseEvent { kind, column, row, modifiers: modifiers(mouse.control_key_state) }))
    }
}

fn modifiers(state: ControlKeyState) -> KeyModifiers {
    let held = MODIFIER_BITS.into_iter().filter(|(bits, _)| state.has_state(*bits));
    held.map(|(_, modifier)| modifier).collect()
}
