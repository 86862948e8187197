//! Relays: running one, choosing one for a room, and what it keeps for people who are away.

mod chats;
mod commands;
mod doctor;
mod files;
mod internet;
mod invitations;
mod missing_days;
mod other_version;
mod serving;
