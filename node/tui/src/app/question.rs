//! Asks the user a question.
//!
//! A question may appear while the user types on, so no key of ordinary typing answers it: text goes to the input and
//! selects "cancel" again, and Enter alone cancels. No other popup hides a question, and a second one waits its turn.
//!
//! The question about people who wait for approval comes just as the user types hello to them, so that Enter leaves it open.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use distchat_client::model::question::{Question, alert};
use distchat_node::RoomName;

use super::App;

/// How many questions may wait. Further ones are cancelled.
const MAX_QUESTIONS: usize = 64;
/// The row of the choice "cancel". The answers follow it.
pub(super) const CANCEL: usize = 0;

/// A question on the screen.
#[derive(Clone, Debug)]
pub(crate) struct OpenQuestion {
    pub(super) question: Question,
    /// The room that it is about.
    room: Option<RoomName>,
    /// The selected row: 0 cancels, and the answers follow.
    pub(super) at: usize,
}

/// Whether a command waits for this question's answer before it acts. Other questions hold back a typed line, or only warn.
fn asks_for_confirmation(question: &Question) -> bool {
    let holds_back_a_line = !question.line.is_empty();
    let only_warns = question.answers.is_empty();
    !holds_back_a_line && !only_warns
}

impl App {
    /// Asks a question about a room, which need not be the current one.
    pub(super) fn ask(&mut self, room: Option<RoomName>, question: Question) {
        // The alert and `/here` ask the same.
        let is_same = |open: &OpenQuestion| open.question.title == alert::HELD && open.room == room;
        if question.title == alert::HELD && self.questions.iter().any(is_same) {
            return;
        }
        let asked = OpenQuestion { question, room, at: CANCEL };
        if self.questions.len() < MAX_QUESTIONS {
            return self.questions.push_back(asked);
        }
        self.error_notice("too many questions are open, so this one is cancelled");
        self.return_to_input(asked.room.as_ref(), &asked.question.line);
    }

    /// Handles a key if a question is open. Returns whether one is.
    pub(super) fn question_key(&mut self, key: KeyEvent) -> bool {
        let Some(asked) = self.questions.front_mut() else { return false };
        let at = asked.at;
        let last = asked.question.answers.len();
        let interrupts_hello = asked.question.title == alert::HELD && at == CANCEL && !self.input.editor.is_empty();
        match key.code {
            KeyCode::Esc => self.answer(CANCEL),
            KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => self.answer(CANCEL),
            KeyCode::Enter if interrupts_hello => {
                self.notice("your message is kept; choose an answer with Down and Enter, or press Esc");
            }
            KeyCode::Enter => self.answer(at),
            KeyCode::Up | KeyCode::BackTab => asked.at = at.saturating_sub(1),
            KeyCode::Down => asked.at = last.min(at + 1),
            // If the input has text, Tab was meant to complete that, and must not select an answer.
            KeyCode::Tab if self.input.editor.is_empty() => asked.at = (at + 1) % (last + 1),
            _ => {
                asked.at = CANCEL;
                self.input.editor.key(key);
            }
        }
        true
    }

    /// Closes the open question with the choice in this row.
    pub(super) fn answer(&mut self, at: usize) {
        let Some(OpenQuestion { question, room, .. }) = self.questions.pop_front() else { return };
        let is_confirmation = asks_for_confirmation(&question);
        let chosen = if at == CANCEL { None } else { question.answers.into_iter().nth(at - 1) };
        let Some(answer) = chosen else {
            // Typing "yes" and Enter cancels, and the user must not believe that they have confirmed.
            if is_confirmation && question.title != alert::HELD && !self.input.editor.is_empty() {
                self.notice("cancelled: nothing was done; the arrow keys choose an answer");
            }
            return self.return_to_input(room.as_ref(), &question.line);
        };
        match &room {
            Some(name) if !self.rooms.contains(name) => {
                return self.error_notice(&format!("{name} is not open any more, so nothing was done"));
            }
            Some(name) => self.switch(name),
            None => {}
        }
        if answer.keeps_line {
            self.return_to_input(room.as_ref(), &question.line);
        }
        self.command(answer.command);
    }

    /// Puts a typed line that was not carried out back into the input of its room, or into the input history if the input
    /// has a text already. `None` is the current room.
    pub(super) fn return_to_input(&mut self, room: Option<&RoomName>, line: &str) {
        if line.is_empty() {
            return;
        }
        let is_current = room.is_none() || room == self.rooms.current_name();
        if is_current && self.input.editor.is_empty() {
            return self.input.editor.insert(line);
        }
        if !is_current
            && let Some(other_room) = room.and_then(|name| self.rooms.named_mut(name))
            && other_room.draft.is_empty()
        {
            return line.clone_into(&mut other_room.draft);
        }
        self.input.history.add(line, room.or(self.rooms.current_name()));
        self.notice("cancelled: nothing was sent; Up brings your message back");
    }
}
