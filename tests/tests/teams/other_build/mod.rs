//! Teams beside the release that `DISTCHAT_OTHER_BIN` names.

mod joining_by_mail;
mod leaving;
mod private_rooms;
