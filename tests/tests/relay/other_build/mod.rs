//! Relays beside the release that `DISTCHAT_OTHER_BIN` names.

mod files;
mod missing_days;
