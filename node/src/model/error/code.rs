//! The codes by which programs tell errors apart.

use std::fmt;

use serde::{Deserialize, Serialize};

macro_rules! codes {
    ($($variant:ident = $name:literal,)+) => {
        /// What kind of error something is. Its name is the `code` in JSON, and the manual explains each.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Code {
            $(
                #[doc = concat!("`", $name, "`")]
                #[serde(rename = $name)]
                $variant,
            )+
        }

        impl Code {
            /// Returns its name, such as `too-long`.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }
    };
}

codes! {
    AddressOwn = "address-own",
    AddressUnsupported = "address-unsupported",
    AlreadyMember = "already-member",
    AmbiguousFile = "ambiguous-file",
    AmbiguousPerson = "ambiguous-person",
    AnswerTooLong = "answer-too-long",
    AnyNetwork = "any-network",
    Attach = "attach",
    Backup = "backup",
    BadCode = "bad-code",
    BadCursor = "bad-cursor",
    BadGroup = "bad-group",
    BadHook = "bad-hook",
    BadInvitation = "bad-invitation",
    BadKey = "bad-key",
    BadLabel = "bad-label",
    BadNick = "bad-nick",
    BadRelay = "bad-relay",
    BadRoom = "bad-room",
    BadRun = "bad-run",
    Blocked = "blocked",
    Cancelled = "cancelled",
    Clock = "clock",
    Closed = "closed",
    CopyDamaged = "copy-damaged",
    Crashed = "crashed",
    Damaged = "damaged",
    DeviceConnected = "device-connected",
    DiskFull = "disk-full",
    DoctorErrors = "doctor-errors",
    DoctorWarnings = "doctor-warnings",
    Empty = "empty",
    Failed = "failed",
    FileExists = "file-exists",
    FileNotHere = "file-not-here",
    FileQuota = "file-quota",
    FileStore = "file-store",
    FileTooLarge = "file-too-large",
    Forbidden = "forbidden",
    ForeignConversation = "foreign-conversation",
    Gap = "gap",
    HeldBack = "held-back",
    History = "history",
    HookState = "hook-state",
    InProfile = "in-profile",
    InUse = "in-use",
    Input = "input",
    Interrupted = "interrupted",
    InvalidRequest = "question",
    InvitationRefused = "invitation-refused",
    Key = "key",
    Later = "later",
    LinkExpired = "link-expired",
    LinkNotFound = "link-not-found",
    LinkRefused = "link-refused",
    Listen = "listen",
    MovedOn = "moved-on",
    NoConversations = "no-conversations",
    NoHolder = "no-holder",
    NoInvitation = "no-invitation",
    NoLink = "no-link",
    NoNetwork = "no-network",
    NoProposal = "no-proposal",
    NoReceipt = "no-receipt",
    NoRelay = "no-relay",
    NoSuchDevice = "no-such-device",
    NoSuchFile = "no-such-file",
    NoSuchHome = "no-such-home",
    NoSuchHook = "no-such-hook",
    NoSuchMessage = "no-such-message",
    NoSuchProfile = "no-such-profile",
    NoSuchRoom = "no-such-room",
    NoSuchTeam = "no-such-team",
    NoUpload = "no-upload",
    NoWords = "no-words",
    NodeGone = "node-gone",
    NotAMember = "not-a-member",
    NotAccepted = "not-accepted",
    NotAllowed = "not-allowed",
    NotMoved = "not-moved",
    NotPrivate = "not-private",
    NotPublic = "not-public",
    NotThinnable = "not-thinnable",
    NotUtf8 = "not-utf8",
    NothingFound = "nothing-found",
    NothingToAnswer = "nothing-to-answer",
    NothingToChange = "nothing-to-change",
    Offline = "offline",
    OnlyOnScreen = "only-on-screen",
    PageTooLong = "page-too-long",
    PositionUnchecked = "position-unchecked",
    Profile = "profile",
    ProfileUsed = "profile-used",
    RateLimit = "rate-limit",
    Rebound = "rebound",
    RelayClock = "relay-clock",
    Retired = "retired",
    RoomCrashed = "room-crashed",
    RoomFailed = "room-failed",
    RoomNotOpen = "room-not-open",
    RoomPaused = "room-paused",
    Search = "search",
    SearchCrashed = "search-crashed",
    Service = "service",
    SourceChanged = "source-changed",
    Store = "store",
    TeamBehind = "team-behind",
    TeamLimit = "team-limit",
    TeamRoom = "team-room",
    TeamWaiting = "team-waiting",
    TokenReused = "token-reused",
    TooLong = "too-long",
    TooManyAddresses = "too-many-addresses",
    TooManyEntries = "too-many-entries",
    TooManyFetches = "too-many-fetches",
    TooManyGuests = "too-many-guests",
    TooManyMembers = "too-many-members",
    TooManyPages = "too-many-pages",
    TooManyRelays = "too-many-relays",
    TooManyRequests = "too-many-requests",
    TooManyRooms = "too-many-rooms",
    TooManyTransfers = "too-many-transfers",
    TooManyUploads = "too-many-uploads",
    TooManyWords = "too-many-words",
    Unauthorized = "unauthorized",
    Unconfirmed = "unconfirmed",
    UnknownAddress = "unknown-address",
    UnknownCommand = "unknown-command",
    UnknownPerson = "unknown-person",
    Unread = "unread",
    Unreadable = "unreadable",
    Unwritable = "unwritable",
    Usage = "usage",
    WebInUse = "web-in-use",
    WebState = "web-state",
    WrongBytes = "wrong-bytes",
    WrongReader = "wrong-reader",
    WrongSize = "wrong-size",
    WrongTime = "wrong-time",
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
