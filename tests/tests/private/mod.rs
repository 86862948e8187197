//! Private rooms and direct messages, with the real program.

mod direct;
mod disappearing;
mod invitations;
mod publishing;
mod removal;
mod rooms;
mod screen;
mod slips;
mod storage;
mod switching;
mod traces;
mod typos;

/// Returns an invitation with another last letter.
fn with_typo(invitation: &str) -> String {
    let wrong_letter = if invitation.ends_with('a') { 'b' } else { 'a' };
    format!("{}{wrong_letter}", &invitation[..invitation.len() - 1])
}

/// Returns the part of an invitation that must never be shown.
fn secret(invitation: &str) -> &str {
    let (_label, secret) = invitation.rsplit_once('~').unwrap();
    secret
}
