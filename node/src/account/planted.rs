//! Bugs that the simulator plants, to show that it finds them. Outside of tests, none can be planted.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bug {
    /// Finishing one intent drops all.
    DropsIntents,
    /// Somebody whom another member has removed is invited to a successor.
    InvitesRemoved,
    /// An earlier room gives up its relay although an invitee has not followed.
    StopsWaiting,
    /// An earlier room admits everybody who has its name.
    AdmitsRemoved,
    /// A device does not follow another one's move.
    IgnoresMove,
    /// A restored profile posts its old decisions as new ones.
    RevivesBackup,
    /// A member is admitted to a team's rooms without having confirmed its removals.
    TrustsAbsent,
    /// A removed member gets the roster.
    GivesRoster,
    /// The key of a team's mailbox stays after a removal.
    KeepsKey,
    /// Imported messages are served although the roster is older.
    ServesImport,
    /// A restored profile hands its team over without having heard from a member.
    RetiresUnheard,
    /// The whole team is invited to a new unlisted room.
    InvitesTeam,
    /// A retirement is copied into the roster from an unlisted room.
    CopiesAnyRetirement,
    /// Somebody who was removed from the team can be added to an unlisted room.
    AddsRemoved,
    /// The user's other devices are not told of an unlisted room.
    WithholdsRoom,
}

#[cfg(test)]
thread_local! {
    pub(super) static PLANTED: std::cell::Cell<Option<Bug>> = const { std::cell::Cell::new(None) };
}

impl Bug {
    pub(super) fn is_planted(self) -> bool {
        #[cfg(test)]
        return PLANTED.get() == Some(self);
        #[cfg(not(test))]
        false
    }
}
