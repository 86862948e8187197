//! The chat's stdin: how far it has been read, and whether it has ended.

use std::io::IsTerminal;

use distchat_client::base::stdio::input::{Stdin, StdinEvent};

pub(super) struct LineInput {
    stdin: Stdin,
    is_typed: bool,
    line_number: u64,
    has_ended: bool,
    /// Whether the chat goes on after the end of the input.
    stay: bool,
}

impl LineInput {
    pub(super) fn new(stdin: Stdin, stay: bool) -> Self {
        Self { stdin, is_typed: std::io::stdin().is_terminal(), line_number: 0, has_ended: false, stay }
    }

    pub(super) async fn next(&mut self) -> Option<StdinEvent> {
        self.stdin.next().await
    }

    /// Whether stdin is a terminal.
    pub(super) fn is_typed(&self) -> bool {
        self.is_typed
    }

    pub(super) fn count_line(&mut self) {
        self.line_number += 1;
    }

    /// Returns the number of the latest line, to say which one was wrong.
    pub(super) fn line_number(&self) -> u64 {
        self.line_number
    }

    pub(super) fn end(&mut self) {
        self.has_ended = true;
    }

    /// Ends the input and the chat, even with `--stay`.
    pub(super) fn quit(&mut self) {
        self.has_ended = true;
        self.stay = false;
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Whether the chat should end once its outbox is empty.
    pub(super) fn ends_chat(&self) -> bool {
        self.has_ended && !self.stay
    }

    /// Whether the chat goes on after the end of the input.
    pub(super) fn stays(&self) -> bool {
        self.stay
    }
}
